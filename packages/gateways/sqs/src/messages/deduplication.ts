// Deduplicates the sends to FIFO queues and topics, across nodes and failovers.
//
// The first send of a deduplication id claims it in the catalog for five minutes, together with a new
// message id. The record has that message id as its job id. A later send cannot tell whether the claimant
// died before its write, so unless the claim says that the record is stored, it writes under the same
// message id again, and the queue skips whichever record comes second. After the five minutes a send gets
// a new message id, so an old message that is still in the queue cannot swallow it. A purge voids the earlier claims.
//
// SNS copies that have waited arrive together, though they may have been published hours apart. So two messages
// are duplicates only if they were also sent within five minutes of each other.

import type { CatalogApi } from "@varve/api";
import type { RecordPosition } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { SqsError } from "../errors.ts";
import { sqsDeduplicationMs } from "../limits.ts";
import type { SqsPorts } from "../ports.ts";
import type { Queue } from "../queues/definition.ts";
import { uuidOf } from "../wire/bytes.ts";
import { type Expiring, ExpiringTable } from "./expiring-table.ts";
import type { NewMessage } from "./new-message.ts";
import { type Purge, Purges } from "./purges.ts";

interface Sent {
  readonly messageId: string;
  /** The record's offset. Set once the record is known to be stored. */
  readonly offset?: number;
  /** The record's partition. Absent for partition 0. */
  readonly partition?: number;
  /** When the message was sent, in Unix milliseconds, if that was before its deduplication id was registered. */
  readonly sentAtMs?: number | undefined;
}

export type Claim = Expiring<Sent>;

/** The SQS queue or SNS topic within which deduplication ids are compared. */
export interface DeduplicationScope {
  readonly id: string;
  /** Whether each message group has deduplication ids of its own. */
  readonly isPerGroup: boolean;
}

export class Deduplication {
  readonly #ports: SqsPorts;
  readonly #claims: ExpiringTable<Sent>;
  readonly #purges: Purges;

  constructor(catalog: CatalogApi, ports: SqsPorts) {
    this.#purges = new Purges(catalog, ports);
    this.#ports = ports;
    this.#claims = new ExpiringTable(catalog, ports, "sqs.deduplication-ids");
  }

  /**
   * Registers the deduplication id of each FIFO message, or finds its earlier registration.
   * @returns the stored registration (claim) for each. Duplicates within the batch share one object.
   * @throws {SqsError | ClusterError} if any registration fails, so that no later message of its group overtakes
   * it.
   */
  claim(
    { id, isPerGroup }: DeduplicationScope,
    messages: readonly NewMessage[],
    signal: AbortSignal,
  ): Promise<Claim[]> {
    const claims = new Map<string, { readonly sentMs: number; readonly claim: Promise<Claim> }>();
    const nowMs = this.#ports.clock.wallMs();
    let purge: Promise<Purge | undefined> | undefined;
    // Only a duplicate needs the last purge, so it is read on demand.
    const lastPurge = () => (purge ??= this.#purges.last(id, signal));
    return Promise.all(
      messages.map((message) => {
        const { groupId = "", deduplicationId = "", sentAtMs: sentMs = nowMs } = message;
        const key = this.#claims.keyOf(id, isPerGroup ? groupId : "", deduplicationId);
        const earlier = claims.get(key);
        if (earlier !== undefined && Math.abs(sentMs - earlier.sentMs) < sqsDeduplicationMs) return earlier.claim;
        const claim = this.#claim(key, message, lastPurge, signal).catch(throttleIfFull);
        claims.set(key, { sentMs, claim });
        return claim;
      }),
    );
  }

  /**
   * Adds the position of a message's stored record to the registration of its deduplication id (`claim`), ready
   * for `confirm`.
   */
  withPosition(claim: Claim, { partition, offset }: RecordPosition): Claim {
    const position = partition > 0 ? { partition, offset } : { offset };
    return { ...claim, value: { ...claim.value, ...position } };
  }

  /**
   * Stores that a deduplication id's record is written. That saves later duplicates their write, and lets them
   * report the original's sequence number. Safe to repeat.
   */
  async confirm(claim: Claim, signal: AbortSignal): Promise<void> {
    await this.#claims.put(claim, signal);
  }

  /** Confirms a deduplication id like `confirm`, but gives up soon, and ignores a failure. */
  tryConfirm(claim: Claim): Promise<void> {
    return this.#claims.tryPut(claim);
  }

  /**
   * Voids the deduplication ids of a purged queue.
   * @param ends each partition's end at the time of the purge.
   */
  async purged(queue: Queue, ends: readonly number[], signal: AbortSignal): Promise<void> {
    await this.#purges.record(queue, ends, signal);
  }

  async #claim(
    key: string,
    { fixedId, sentAtMs }: NewMessage,
    lastPurge: () => Promise<Purge | undefined>,
    signal: AbortSignal,
  ): Promise<Claim> {
    const { clock, entropy } = this.#ports;
    const value = { messageId: fixedId ?? uuidOf(entropy.bytes(16)), sentAtMs };
    for (let version = 0; ;) {
      const expiresAtMs = Math.ceil(clock.wallMs()) + sqsDeduplicationMs;
      const current = await this.#claims.put({ key, value, expiresAtMs, version }, signal);
      if (current?.value === value) return current;
      if (current !== undefined && this.#claims.isLive(current) && !isPurged(current, await lastPurge())) {
        const claimedMs = current.value.sentAtMs ?? current.expiresAtMs - sqsDeduplicationMs;
        // A late copy must not void the claim of a far newer message. Version 0 keeps its confirmation from doing so.
        if (sentAtMs !== undefined && claimedMs - sentAtMs >= sqsDeduplicationMs)
          return { key, value, expiresAtMs, version: 0 };
        if ((sentAtMs ?? clock.wallMs()) - claimedMs < sqsDeduplicationMs) return current;
      }
      version = current?.version ?? 0;
    }
  }
}

/**
 * Whether a purge has voided a deduplication id. If its record has no known position, the expiry times decide,
 * since both kinds of entry last equally long.
 */
function isPurged({ value: { partition = 0, offset }, expiresAtMs }: Claim, purge: Purge | undefined): boolean {
  if (purge === undefined) return false;
  return offset === undefined ? expiresAtMs < purge.expiresAtMs : offset < (purge.value[partition] ?? 0);
}

function throttleIfFull(error: unknown): never {
  if (!(error instanceof ClusterError) || error.code !== "POLICY_VIOLATION") throw error;
  throw new SqsError("RequestThrottled", `FIFO queues got too many messages within five minutes: ${error.message}`);
}
