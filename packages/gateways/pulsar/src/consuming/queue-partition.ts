// The jobs of one subscription in a partition that this node leads: holds them, and acknowledges them in ranges.
//
// Every leader locks jobs under the same member id, so it can return those that a predecessor still held.

import {
  type Acknowledgement,
  type AcquireRequest,
  type JobAction,
  type JobState,
  type JobSubscription,
  type QueueApi,
  unwrap,
} from "@varve/api";
import { acknowledgementsMax, acquireRecordsMax, ClusterError, getOrInsert, type Offset } from "@varve/model";
import { turn } from "@varve/runtime";
import type { LedPartition } from "../led-partition.ts";
import { type Message, messageOf } from "../mapping/outgoing.ts";

/** The pooled buffers of one acquire response. The response's messages are views of them. */
export interface TakenBytes {
  readonly chunks: readonly Uint8Array[];
  /**
   * How many of the response's jobs have not been sent. At 0 the dispatcher releases the buffers. If it drops a
   * job instead, they are left to the garbage collector.
   */
  unsent: number;
}

export interface Job {
  readonly source: TakenBytes;
  readonly message: Message;
  readonly redeliveryCount: number;
}

/**
 * How a subscription acknowledges jobs. "cancel" finishes a job that this member does not hold, and "cancelUpTo"
 * also every job before it.
 */
export type AcknowledgeType = keyof typeof actions | "cancel" | "cancelUpTo";

/**
 * How long a subscription's message locks last after this node stops keeping them alive. It can be long, since a
 * node that takes the subscription over does not wait for it.
 */
const lockMs = 600_000;

const actions = {
  accept: { kind: "accept" },
  release: { kind: "release", delayMs: 0, cause: "a Pulsar consumer asked for redelivery" },
  return: { kind: "return" },
} satisfies Record<string, JobAction>;
const memberId = "pulsar";
const takeBytesMax = 2_097_152;
const cancelCallsMax = 100;

export class QueuePartition {
  /** Called if the broker stops keeping this member's locks. */
  onEnded: ((error: ClusterError) => void) | undefined;
  readonly #partition: LedPartition;
  readonly #queues: QueueApi;
  readonly #subscription: JobSubscription;
  readonly #terms: Pick<AcquireRequest, "groupId" | "ifOwner" | "from" | "memberId" | "partitions">;
  /** Aborts when the node shuts down. */
  readonly #signal: AbortSignal;
  #waiting = new Map<AcknowledgeType, number[]>();
  #lastRound: Promise<void> = Promise.resolve();

  constructor(partition: LedPartition, groupId: string, owner: string) {
    this.#partition = partition;
    this.#queues = partition.broker.queues;
    this.#subscription = partition.broker.queues.subscribe((error) => this.onEnded?.(error));
    this.#terms = { groupId, ifOwner: owner, from: "earliest", memberId, partitions: [partition.id] };
    this.#signal = partition.gateway.node.signal;
  }

  /**
   * Has the broker keep this share group member's locks from expiring. It first requeues the member's earlier jobs
   * without counting their delivery.
   * @throws {ClusterError}
   */
  async hold(signal: AbortSignal): Promise<void> {
    const { groupId, from, ifOwner } = this.#terms;
    await this.#queues.startQueue(groupId, this.#partition.id, from, ifOwner, signal);
    const generation = this.#partition.gateway.queueNode.nextGeneration();
    unwrap((await this.#subscription.hold({ ...this.#terms, generation, received: [[]] }))![0]);
  }

  /** Ends the wait of a pending request for jobs (`take`). */
  interrupt(): void {
    this.#subscription.interrupt();
  }

  close(): void {
    this.#subscription.close();
  }

  /** Waits for jobs, and locks them. They ascend by offset. @throws {ClusterError} */
  async take(limit: number): Promise<Job[]> {
    const limits = { maxRecords: Math.min(limit, acquireRecordsMax), maxBytes: takeBytesMax, maxWaitMs: Infinity };
    const request = { ...this.#terms, lockMs, storedCodecs: ["none"] as const, ...limits };
    const { ranges, chunks } = unwrap((await this.#subscription.acquire(request))[0]);
    const jobs: Job[] = [];
    const source: TakenBytes = { chunks, unsent: 0 };
    let range = 0;
    for (const record of this.#partition.recordsOf(chunks, ranges[0]?.firstOffset ?? 0)) {
      while (range < ranges.length && ranges[range]!.lastOffset < record.offset) range += 1;
      if (range === ranges.length) break;
      // A stored batch also holds records that were not acquired.
      const { firstOffset, deliveryCount } = ranges[range]!;
      if (record.offset >= firstOffset)
        jobs.push({ source, message: messageOf(record), redeliveryCount: deliveryCount - 1 });
    }
    source.unsent = jobs.length;
    return jobs;
  }

  /**
   * Makes delayed messages ready at once, looking at the first unfinished ones from the offset `from` up to
   * `before`.
   * @returns whether there were any.
   */
  async promote(from: number, before: number, signal: AbortSignal): Promise<boolean> {
    const [groupId, { id }] = [this.#terms.groupId, this.#partition];
    const jobs = await this.#queues.peekQueue(
      groupId,
      id,
      from as Offset,
      Math.min(before - from, acquireRecordsMax),
      signal,
    );
    const offsets = jobs
      .filter(({ state, offset }) => state === "delayed" && offset < before)
      .map(({ offset }) => offset);
    if (offsets.length > 0) await this.#queues.changeJobs({ groupId, id, offsets, action: "promote" }, signal);
    return offsets.length > 0;
  }

  /**
   * Acknowledges jobs. Acks gather while the previous ones are stored.
   * @returns a promise that settles as that of `stored`.
   */
  settle(ackType: AcknowledgeType, offsets: Iterable<number>): Promise<void> {
    if (this.#waiting.size === 0) this.#lastRound = this.#lastRound.then(() => this.#storeRound());
    const waiting = getOrInsert(this.#waiting, ackType, () => []);
    for (const offset of offsets) waiting.push(offset);
    return this.#lastRound;
  }

  /** Resolves once all acks so far are durable. After one has failed it always rejects, with a `ClusterError`. */
  stored(): Promise<void> {
    return this.#lastRound;
  }

  async #storeRound(): Promise<void> {
    await turn(this.#partition.gateway.ports.clock);
    const round = this.#waiting;
    this.#waiting = new Map();
    const outcomes = await Promise.allSettled([...round].map(([ackType, offsets]) => this.#store(ackType, offsets)));
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  }

  async #store(ackType: AcknowledgeType, offsets: number[]): Promise<void> {
    offsets.sort((one, other) => one - other);
    if (ackType === "cancelUpTo") return this.#purge(offsets.at(-1)! + 1);
    for (let at = 0; at < offsets.length; at += acknowledgementsMax) {
      const some = offsets.slice(at, at + acknowledgementsMax);
      await (ackType === "cancel" ? this.#cancel(some) : this.#acknowledge(ackType, some));
    }
  }

  /**
   * Sends acks as ranges. A range is all or nothing, so one with a job that the member has lost is repeated job by
   * job.
   */
  async #acknowledge(ackType: keyof typeof actions, offsets: readonly number[], mayJoin = true): Promise<void> {
    if (offsets.length === 0) return;
    const common = { id: this.#partition.id, action: actions[ackType], deliveryCount: undefined };
    const acknowledgements: (Acknowledgement & { lastOffset: Offset })[] = [];
    for (const offset of offsets as readonly Offset[]) {
      const last = acknowledgements.at(-1);
      if (mayJoin && last?.lastOffset === offset - 1) last.lastOffset = offset;
      else acknowledgements.push({ ...common, firstOffset: offset, lastOffset: offset });
    }
    const request = { groupId: this.#terms.groupId, memberId, acknowledgements };
    const lost: number[] = [];
    for (const [at, outcome] of (await this.#queues.acknowledge(request, this.#signal)).entries()) {
      if (outcome.kind === "ok" || outcome.failure.code !== "INVALID_RECORD_STATE") unwrap(outcome);
      else
        for (let { firstOffset: offset, lastOffset } = acknowledgements[at]!; offset <= lastOffset; offset++)
          lost.push(offset);
    }
    if (mayJoin) await this.#acknowledge(ackType, lost, false);
    else if (ackType === "accept") await this.#cancel(lost);
  }

  async #cancel(all: readonly number[]): Promise<void> {
    const request = { groupId: this.#terms.groupId, id: this.#partition.id, action: "abort" } as const;
    for (let offsets = all as readonly Offset[], calls = 0; offsets.length > 0; calls += 1) {
      if (calls === cancelCallsMax)
        throw new ClusterError("REQUEST_TIMED_OUT", "an ack is too far ahead of the subscription");
      const results = await this.#queues.changeJobs({ ...request, offsets }, this.#signal);
      offsets = offsets.filter((_, at) => results[at] === "unread");
    }
  }

  async #purge(before: number): Promise<void> {
    const states: JobState[] = ["ready", "locked", "delayed"];
    const request = { groupId: this.#terms.groupId, id: this.#partition.id, states, beforeOffset: before as Offset };
    for (let more = true; more;) ({ more } = await this.#queues.purgeJobs(request, this.#signal));
  }
}
