// Writes a message exactly once, although its sender repeats it through other nodes and a failed
// node's write may still arrive. Design: docs/decisions/0044-mqtt-sessions.md.
//
// The message gets a ticket: a producer id and sequence that no other message has in its partition.
// The caller stores the ticket before the first write, and every repeat uses it.

import type { TopicId } from "@varve/client";
import { bytesOfSubject, ClusterError, type ErrorCode, type Failure, getOrInsert } from "@varve/model";
import { BatchBuilder, partitionForKey, RecordRules, sequencePlus } from "@varve/record";
import { exactBackoff, retry, Semaphore, sleep } from "@varve/runtime";
import type { BusCaller } from "../bus/contract.ts";
import type { ClusterView } from "../cluster-view.ts";
import { awaitQuota } from "../fairness/quota-wait.ts";
import type { GatewayPorts, KnownTopic } from "../options.ts";
import { checkReplySubject } from "../records/header-access.ts";
import { producedBytes } from "../records/record-size.ts";
import type { Routes } from "../subjects/routes.ts";
import type { OutgoingMessage } from "./contract.ts";
import { headersOf } from "./message-fields.ts";

/**
 * The producer id and sequence under which a record is written, so that a retry cannot store it twice. It is plain
 * JSON, so a session can store it.
 */
export interface WriteTicket {
  readonly topicId: TopicId;
  readonly partition: number;
  /** The partition count under which the key chose `partition`. A ticket of 0.5.0 has none. */
  readonly placedUnder?: number | undefined;
  readonly producerId: number;
  readonly sequence: number;
  /** The record's timestamp. A partition that has forgotten the producer searches its log from this time. */
  readonly timestamp: number;
}

export interface OnceOptions {
  /** The producer id and sequence that an earlier attempt to write this message has stored, if any. */
  readonly ticket: WriteTicket | undefined;
  /**
   * Durably stores the producer id and sequence (`ticket`) chosen for the message, so that a retry can reuse them.
   * It must fail on a node that no longer serves the sender.
   */
  store(ticket: WriteTicket): Promise<void>;
  readonly signal: AbortSignal;
}

export interface OnceWriterOptions {
  readonly ports: GatewayPorts;
  readonly routes: Routes;
  readonly cluster: Pick<ClusterView, "appender" | "writeRejection">;
  readonly ensure: (name: string) => Promise<KnownTopic>;
}

interface Draft {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly headers: NonNullable<OutgoingMessage["headers"]>;
}

/**
 * An idempotent producer id and its next sequence number, used for one write at a time. It is reused only after a
 * success.
 */
interface Lane {
  readonly producerId: number;
  readonly sequence: number;
}

interface Lanes {
  readonly idle: Lane[];
  readonly permits: Semaphore;
}

/**
 * The most producer ids that a node uses per partition for exactly-once writes. A partition remembers 10,000
 * producers.
 */
const lanesMax = 128;
const [firstBackoffMs, backoffMsMax] = [10, 200];
/**
 * The errors which mean that the partition lacks the record, and would accept it under a new ticket. The last
 * one means that the topic has grown.
 */
const staleCodes: readonly ErrorCode[] = [
  "UNKNOWN_PRODUCER_ID",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "UNKNOWN_TOPIC_ID",
  "FENCED_LEADER_EPOCH",
];
/**
 * The size limits of a single-record batch. They are generous, since the topic's own limit is checked before the
 * batch is built.
 */
const batchLimits = { bytesTarget: 1_024, bytesMax: 16_777_216 };

export class OnceWriter {
  readonly #options: OnceWriterOptions;
  readonly #lanes = new Map<string, Lanes>();

  constructor(options: OnceWriterOptions) {
    this.#options = options;
  }

  /**
   * Writes a message exactly once. As for an ordinary publish, the subject chooses its topic and partition, and
   * ACLs and the produce quota apply.
   * @returns undefined once it is stored, or why it never will be.
   * @throws {ClusterError} if the outcome is unknown: that of `store`, or the signal's reason.
   */
  async write(caller: BusCaller, message: OutgoingMessage, options: OnceOptions): Promise<Failure | undefined> {
    const { ports, routes, cluster, ensure } = this.#options;
    const { clock } = ports;
    const { protocol, session, clientId } = caller;
    const { signal } = options;
    const { topic: name, key } = routes.route(protocol, message.subject ?? "");
    const headers = headersOf(protocol, message, name) ?? [];
    const draft = { key: bytesOfSubject(key), value: message.payload, headers };
    const { produceQuota } = session.quotasOf(clientId);
    const reply = message.replyTo === undefined ? undefined : routes.route(protocol, message.replyTo);
    // The ACLs may change during the wait.
    for (;;) {
      const denial =
        session.permissions.checkKey("write", name, key, clientId) ??
        (reply && checkReplySubject(session.permissions, clientId, reply));
      if (denial !== undefined) return denial;
      if (produceQuota.delayMs() === 0) break;
      await awaitQuota(clock, produceQuota, Number.POSITIVE_INFINITY, signal);
    }
    produceQuota.charge(producedBytes(draft));

    if (options.ticket !== undefined) {
      const failure = await this.#append(options.ticket, draft, true, signal);
      if (failure === undefined) return undefined;
    }
    for (;;) {
      const rejection = cluster.writeRejection(name);
      if (rejection !== undefined) return cannotStore(name, rejection);
      const topic = await ensure(name);
      const problem = new RecordRules(topic.config, () => clock.wallMs()).check(draft);
      if (problem !== undefined) return cannotStore(name, problem);
      const failure = await this.#writeNew(topic, draft, options);
      if (failure === undefined || !staleCodes.includes(failure.code)) return failure;
      await sleep(clock, firstBackoffMs, signal);
    }
  }

  async #writeNew({ topicId, partitionCount: placedUnder }: KnownTopic, draft: Draft, { store, signal }: OnceOptions) {
    const { ports, cluster } = this.#options;
    const partition = partitionForKey(draft.key, placedUnder);
    const lanes = getOrInsert(this.#lanes, `${topicId}-${partition}`, () => ({
      idle: [],
      permits: new Semaphore(lanesMax),
    }));
    using _ = await lanes.permits.acquire(signal);
    const lane = lanes.idle.pop() ?? { producerId: await cluster.appender.producerId(signal), sequence: 0 };
    const ticket = { topicId, partition, placedUnder, ...lane, timestamp: ports.clock.wallMs() };
    await store(ticket);
    const failure = await this.#append(ticket, draft, false, signal);
    if (failure === undefined) lanes.idle.push({ ...lane, sequence: sequencePlus(lane.sequence, 1) });
    return failure;
  }

  /**
   * Writes the record under the ticket's producer id and sequence. Retries until the partition either has the
   * record, or is known to lack it and rejects it.
   */
  async #append(ticket: WriteTicket, draft: Draft, isRetry: boolean, signal: AbortSignal) {
    const { ports, cluster } = this.#options;
    const { clock, compression } = ports;
    const { topicId, partition, placedUnder, producerId, sequence, timestamp } = ticket;
    const builder = new BatchBuilder(batchLimits, compression);
    const headers = draft.headers.map(([key, value]) => ({ key, value }));
    builder.append(timestamp, draft.key, draft.value, headers);
    const batch = builder.finish({ producer: { id: producerId, epoch: 0, baseSequence: sequence } });
    const id = { topicId, partition };
    const append = (failures: number) =>
      cluster.appender.append({ id, batch, placedUnder, isRetry: isRetry || failures > 0 }, signal);
    // Also after a timeout: only the partition can tell that it lacks the record.
    const shouldRetry = (error: unknown) => {
      signal.throwIfAborted();
      return error instanceof ClusterError;
    };
    const outcome = await retry(append, {
      clock,
      signal,
      backoff: exactBackoff(firstBackoffMs, backoffMsMax),
      shouldRetry,
    });
    return outcome.kind === "ok" ? undefined : outcome.failure;
  }
}

function cannotStore(topic: string, { code, message }: Failure): Failure {
  return { code, message: `topic ${topic} cannot store the message: ${message}` };
}
