// The outbox: the catalog table of SNS messages that subscribed queues have yet to get. Its entries point into the
// topics' logs. Format: docs/formats/sqs.md.

import type { Catalog, CatalogChange, CatalogEntry, CatalogTable } from "@varve/api";
import type { Listing, RecordPosition } from "@varve/gateway";
import { encodeJson, exactTextOf, hasCode } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { SqsError } from "../errors.ts";
import { snsOutboxBytesMax, snsOutboxEntriesMax, sqsDeduplicationMs } from "../limits.ts";
import type { Claim } from "../messages/deduplication.ts";
import { sequenceNumberOf } from "../messages/records.ts";
import type { Topic } from "./topics.ts";

/**
 * A published SNS message that awaits delivery to a queue: its metadata, and the position of its record in the
 * topic's log.
 */
export interface Original {
  readonly messageId: string;
  readonly groupId: string | undefined;
  readonly subject: string | undefined;
  /** When the message was published, in Unix milliseconds. */
  readonly publishedMs: number;
  readonly sizeBytes: number;
  readonly partition: number;
  readonly offset: number;
}

/** The messages of one SNS publish that have yet to be delivered to one subscription's queue. */
export interface Pending {
  readonly key: string;
  /** The subscription's key. */
  readonly subscription: string;
  /** The SNS topic's Varve topic. */
  readonly log: string;
  /** The scheme and host that the publisher used. The notification's JSON envelope shows them, and also `region`. */
  readonly origin: string;
  readonly region: string;
  readonly originals: readonly Original[];
}

/** The fields of a just-written SNS message that are kept in the outbox, the table of copies that await delivery. */
interface Source extends Omit<Original, "partition" | "offset">, Pick<Pending, "origin" | "region"> {
  readonly position: RecordPosition;
}

/** The last publish of a FIFO group. Its version fences a publisher that has lost the group's lock. */
export interface GroupHead {
  readonly key: string;
  readonly groupId: string;
  /** The stored version of the FIFO group's last publish, or 0 if the group has no recent publish. */
  readonly version: number;
  readonly claims: readonly Claim[];
}

const table: CatalogTable = {
  name: "sns.outbox",
  shardBy: "key",
  entriesMax: snsOutboxEntriesMax,
  bytesMax: snsOutboxBytesMax,
};
const pageSize = 256;
/** The longest origin that is stored: a scheme, DNS name and port. A client can send a far longer `Host`. */
const originLengthMax = 267;

const parse = <Value>({ value }: CatalogEntry): Value => JSON.parse(exactTextOf(value) ?? "") as Value;
const decode = (entry: CatalogEntry): Pending => ({ ...parse<Pending>(entry), key: entry.key });
/**
 * Returns the key prefix that one subscription's undelivered publishes share, or the last publishes of one topic's
 * FIFO groups.
 */
const prefixOf = (key: string): string => key.slice(0, key.lastIndexOf("\0") + 1);

/** Returns the milliseconds since an undelivered publish was made. */
export const waitedMs = ({ originals }: Pending, clock: Clock): number => clock.wallMs() - originals[0]!.publishedMs;

/**
 * Builds the stored record of the SNS messages that have yet to be delivered to one subscription.
 * @param messages at least one.
 */
export function pendingOf(topic: Topic, subscription: string, messages: readonly Source[]): Pending {
  const { position, messageId, origin, region } = messages[0]!;
  const subscriptionId = subscription.slice(topic.name.length + 1);
  return {
    key: `${topic.id}\0copy\0${subscriptionId}\0${sequenceNumberOf(position.offset)} ${messageId}`,
    subscription,
    log: topic.topic,
    origin: origin.slice(0, originLengthMax),
    region,
    originals: messages.map(originalOf),
  };
}

function originalOf({ position, messageId, groupId, subject, publishedMs, sizeBytes }: Source): Original {
  const { partition, offset } = position;
  return { partition, offset, messageId, groupId, subject, publishedMs, sizeBytes };
}

export class Outbox {
  readonly #catalog: Catalog;
  readonly #clock: Clock;

  constructor(catalog: Catalog, clock: Clock) {
    this.#catalog = catalog;
    this.#clock = clock;
  }

  async headOf(topic: Topic, groupId: string, signal: AbortSignal): Promise<GroupHead> {
    const key = `${topic.id}\0group\0${groupId}`;
    const entry = await this.#catalog.get(table, key, signal);
    return { key, groupId, version: entry?.version ?? 0, claims: entry === undefined ? [] : parse(entry) };
  }

  /**
   * Atomically stores one SNS topic's undelivered copies (`entries`) and the last publish of each FIFO group
   * (`heads`).
   * @throws {SqsError} if a head has changed since it was read.
   */
  async add(entries: readonly Pending[], heads: readonly GroupHead[], signal: AbortSignal): Promise<void> {
    const expiresAtMs = Math.ceil(this.#clock.wallMs()) + sqsDeduplicationMs;
    const put = (key: string, value: object) => ({ kind: "put", key, value: encodeJson(value) }) as const;
    const changes: CatalogChange[] = [
      ...entries.map(({ key, ...value }) => put(key, value)),
      ...heads.map(({ key, claims, version }) => ({ ...put(key, claims), ifVersion: version, expiresAtMs })),
    ];
    const result = await this.#catalog.write(table, changes, signal).catch((error) => {
      throw hasCode(error, "POLICY_VIOLATION") ? new SqsError("RequestThrottled", error.message) : error;
    });
    if (result.kind === "written") return;
    if (result.current !== undefined)
      throw new SqsError("ServiceUnavailable", "another publish of the message group came first; repeat this one");
    // The head has only expired.
    await this.add(
      entries,
      heads.map((head) => (head.key === result.key ? { ...head, version: 0 } : head)),
      signal,
    );
  }

  /**
   * Deletes the stored records of undelivered publishes.
   * @param entries at most one page from `backlogOf`.
   */
  async remove(entries: readonly Pending[], signal: AbortSignal): Promise<void> {
    await this.#catalog.write(
      table,
      entries.map(({ key }) => ({ kind: "delete", key })),
      signal,
    );
  }

  /**
   * Reads one page of the undelivered publishes of the given entry's subscription, in the order of their offsets.
   * The read is linearizable.
   */
  async backlogOf({ key }: Pending, signal: AbortSignal, after?: string): Promise<Listing<Pending>> {
    const { entries, more } = await this.#catalog.list(
      table,
      { prefix: prefixOf(key), after, limit: pageSize },
      signal,
    );
    return { items: entries.map(decode), more };
  }

  /** Reads the oldest undelivered publish of each subscription that has any. */
  async firstEntries(signal: AbortSignal): Promise<Pending[]> {
    const firsts = new Map<string, Pending>();
    for (let after: string | undefined; ;) {
      const { entries, more } = await this.#catalog.list(table, { after, limit: pageSize }, signal);
      for (const entry of entries)
        if (entry.key.includes("\0copy\0") && !firsts.has(prefixOf(entry.key)))
          firsts.set(prefixOf(entry.key), decode(entry));
      if (!more) return [...firsts.values()];
      after = `${prefixOf(entries.at(-1)!.key)}\x7f`;
    }
  }
}
