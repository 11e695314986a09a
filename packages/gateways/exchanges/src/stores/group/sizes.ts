// Measures the ready messages of a share group.
//
// A partition's status counts each unread offset as a job, also a transaction marker, a delayed message
// and another queue's record. So a short queue, and any in the shared topic, is counted by listing it.
// A listing makes the leader read ahead, so that it reads each record once however often the queue is counted.

import type { JobState, QueuePartitionStatus } from "@varve/api";
import type { RawJobs, TopicPartition } from "@varve/client";
import { ClusterError, type Offset, offsetZero } from "@varve/model";
import type { QueueFigures } from "../contract.ts";
import type { GroupPlace } from "./layout.ts";

export interface QueueSize {
  readonly count: number;
  /** The total bytes of the ready messages' bodies. 0 unless the caller asked to measure them. */
  readonly bytes: number;
}

export const readyStates: readonly JobState[] = ["ready", "blocked"];
/** A queue with a topic of its own is counted exactly up to this length. */
export const exactLengthMax = 1_000;
/** The most bytes of message bodies that are read to measure a partition. The size of the rest is extrapolated. */
export const exactBytesMax = 4_194_304;
const pageJobs = 10_000;
const sharedPagesMax = 100;

type Partition = TopicPartition & { readonly status: QueuePartitionStatus };
type Counter = {
  [Key in keyof QueuePartitionStatus]-?: QueuePartitionStatus[Key] extends number ? Key : never;
}[keyof QueuePartitionStatus];

export class Sizes {
  readonly #jobs: RawJobs;
  readonly #place: GroupPlace;
  readonly #signal: AbortSignal;

  constructor(jobs: RawJobs, place: GroupPlace, signal: AbortSignal) {
    this.#jobs = jobs;
    this.#place = place;
    this.#signal = signal;
  }

  async count(): Promise<number> {
    return sum(await Promise.all((await this.#partitions()).map((partition) => this.#countIn(partition))));
  }

  /**
   * Counts the queue's ready and unacknowledged messages, and its totals.
   * @param hasLetters whether the queue has a dead-letter exchange, so that its dead letters include the
   *   expired messages.
   */
  async figures(hasLetters: boolean): Promise<QueueFigures> {
    const partitions = await this.#partitions();
    const ready = sum(await Promise.all(partitions.map((partition) => this.#countIn(partition))));
    const total = (...fields: Counter[]) =>
      sum(partitions.flatMap(({ status }) => fields.map((field) => status[field])));
    const ended = total(
      "accepted",
      "cancelled",
      "purged",
      "dropped",
      "removed",
      hasLetters ? "deadLettered" : "expired",
    );
    const totals = {
      published: ready + total("locked", "delayed") + ended,
      delivered: total("locked", "accepted", "failedDeliveries"),
      acked: total("accepted"),
    };
    return { ready, unacked: total("locked"), totals };
  }

  /**
   * Measures the ready messages for a length limit. Too high a count would drop messages, so jobs that are
   * being dead-lettered are left out.
   */
  async measure(needsBytes: boolean): Promise<QueueSize> {
    const sizes = await Promise.all(
      (await this.#partitions()).map(async (partition) => {
        const isLong = !this.#place.isShared && estimateOf(partition) > exactLengthMax;
        const count = await (isLong ? this.#estimateWithoutDead(partition) : this.#countIn(partition));
        return { count, bytes: needsBytes && count > 0 ? await this.#bytesIn(partition, count) : 0 };
      }),
    );
    return { count: sum(sizes.map(({ count }) => count)), bytes: sum(sizes.map(({ bytes }) => bytes)) };
  }

  async #partitions(): Promise<Partition[]> {
    const { partitions } = await this.#jobs.describe(this.#place.groupId, this.#signal);
    return partitions.flatMap(({ topic, partition, status, error }) => {
      if (topic !== this.#place.topic) return [];
      if (error !== undefined) throw new ClusterError(error.code, error.message);
      return status === undefined ? [] : { topic, partition, status };
    });
  }

  async #countIn(partition: Partition): Promise<number> {
    const { isShared } = this.#place;
    const estimate = estimateOf(partition);
    if (estimate === 0 || (!isShared && estimate > exactLengthMax)) return estimate;
    let count = 0;
    let from: Offset | undefined = offsetZero;
    for (let pages = isShared ? sharedPagesMax : 1; pages > 0 && from !== undefined; pages -= 1) {
      const page = await this.#list(partition, from, pageJobs, readyStates);
      count += page?.jobs.length ?? 0;
      from = page?.nextOffset;
    }
    return from === undefined || isShared ? count : Math.max(count, estimate);
  }

  /**
   * Estimates the ready jobs of a partition that has too many to count exactly (over `exactLengthMax`). Subtracts the
   * jobs at its head that are being dead-lettered.
   */
  async #estimateWithoutDead(partition: Partition): Promise<number> {
    const head = await this.#list(partition, offsetZero, exactLengthMax, []);
    const now = (await this.#partitions()).find((each) => each.partition === partition.partition) ?? partition;
    return Math.max(0, estimateOf(now) - (head?.jobs.filter(({ state }) => state === "dead").length ?? 0));
  }

  async #bytesIn(partition: Partition, count: number): Promise<number> {
    const page = await this.#list(partition, offsetZero, Math.min(count, exactLengthMax), readyStates);
    let measured = 0;
    let bytes = 0;
    for await (const { record } of page === undefined ? [] : this.#jobs.records(partition, page, this.#signal)) {
      measured += 1;
      bytes += record.value?.length ?? 0;
      if (bytes >= exactBytesMax) break;
    }
    return measured === 0 ? 0 : Math.round((bytes * count) / measured);
  }

  #list(partition: Partition, fromOffset: Offset, limit: number, states: readonly JobState[]) {
    const query = { groupId: this.#place.groupId, fromOffset, limit, states, readsAhead: true };
    return this.#jobs.summaries(partition, query, this.#signal);
  }
}

function estimateOf({ status: { depth, locked, delayed, heldBack } }: Partition): number {
  return Math.max(0, depth - locked - delayed - heldBack);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
