// Counts, purges and rewinds the jobs of a queue.

import type { QueuePartitionStatus } from "@varve/api";
import type { Varve } from "@varve/client";
import { ClusterError, type Offset, offsetZero, toOffset } from "@varve/model";
import type { Named } from "./named-entity.ts";
import type { JobCounts, ResetTarget } from "./pull-contract.ts";

/** Counts, purges and rewinds the jobs of one named queue. It checks no ACL, so authorize the caller first. */
export class BacklogAdmin {
  readonly #varve: Varve;
  readonly #queue: Named<unknown>;
  readonly #groupId: string;
  readonly #owner: string;
  readonly #partitions: readonly number[];
  readonly #signal: AbortSignal;

  constructor(varve: Varve, queue: Named<unknown>, owner: string, partitionCount: number, signal: AbortSignal) {
    this.#varve = varve;
    this.#queue = queue;
    this.#groupId = queue.groupId!;
    this.#owner = owner;
    this.#partitions = Array.from({ length: partitionCount }, (_, partition) => partition);
    this.#signal = signal;
  }

  async counts(): Promise<JobCounts> {
    // A status counts each unread record as ready, also a delayed or duplicate one. A listing reads them.
    const query = { groupId: this.#groupId, fromOffset: offsetZero, limit: 1, states: [], readsAhead: true };
    await this.#each((place) => this.#varve.raw.jobs.summaries(place, query, this.#signal));
    const counts = { ready: 0, locked: 0, delayed: 0 };
    for (const { depth, locked, delayed, heldBack } of (await this.#statuses()).values()) {
      counts.ready += Math.max(0, depth - locked - delayed - heldBack);
      counts.locked += locked;
      counts.delayed += delayed;
    }
    return counts;
  }

  async purge(): Promise<readonly number[]> {
    const ends = await this.#offsetsAt("latest");
    const { jobs } = this.#varve.raw;
    await this.#each((place) => jobs.purgeBefore(this.#groupId, place, ends[place.partition]!, this.#signal));
    return ends as Offset[];
  }

  async reset(target: ResetTarget): Promise<void> {
    const [starts, ends] = await Promise.all([this.#offsetsAt("earliest"), this.#offsetsAt("latest")]);
    let wanted: readonly (number | undefined)[] = target === "earliest" ? starts : ends;
    if (typeof target === "object" && "offsets" in target)
      wanted = this.#partitions.map((partition) => target.offsets[partition] ?? 0);
    else if (typeof target === "object") wanted = await this.#offsetsAt({ timestamp: Math.max(0, target.timeMs) });
    await this.#each((place) => {
      const { partition } = place;
      const offset = Math.max(starts[partition]!, Math.min(wanted[partition] ?? ends[partition]!, ends[partition]!));
      return this.#varve.raw.jobs.reset(this.#groupId, place, toOffset(offset), this.#signal, this.#owner);
    });
  }

  async startOffsets(): Promise<readonly number[]> {
    const statuses = await this.#statuses();
    return this.#partitions.map((partition) => statuses.get(partition)?.startOffset ?? 0);
  }

  /** Fetches the queue's status in each partition. A partition that the group has not read is missing. */
  async #statuses(): Promise<ReadonlyMap<number, QueuePartitionStatus>> {
    const { partitions } = await this.#varve.raw.jobs.describe(this.#groupId, this.#signal);
    const statuses = new Map<number, QueuePartitionStatus>();
    for (const { topicId, partition, status, error } of partitions) {
      if (topicId !== this.#queue.topicId) continue;
      if (error !== undefined) throw new ClusterError(error.code, error.message);
      if (status !== undefined) statuses.set(partition, status);
    }
    return statuses;
  }

  /**
   * Looks up an offset in each partition. For a timestamp, the offset is undefined if no record is at or after
   * it.
   */
  async #offsetsAt(place: "earliest" | "latest" | { readonly timestamp: number }): Promise<(Offset | undefined)[]> {
    const options = { partitions: this.#partitions, signal: this.#signal };
    return (await this.#varve.admin.listOffsets(this.#queue.topic, place, options)).map(({ offset }) => offset);
  }

  async #each(work: (place: Pick<Named<unknown>, "topic" | "topicId"> & { partition: number }) => Promise<unknown>) {
    const { topic, topicId } = this.#queue;
    await Promise.all(this.#partitions.map((partition) => work({ topic, topicId, partition })));
  }
}
