// Counts the local logs' segments in the memory budget. Small segments that are kept for long add up, so a full
// budget rejects the writes that would start yet another one.

import type { Failure } from "@varve/model";
import type { Partition } from "@varve/partition";
import { type Clock, type Holder, type MemoryGate, resourceHolder, type StateMemory } from "@varve/runtime";

/** The estimated memory of a closed segment's entry in its log, with its path. */
const segmentBytes = 768;
/**
 * The number of segments that a log may have even when the memory budget is full. They are part of the cost of its
 * replica.
 */
const freeSegmentsMax = 8;
/** How long the count of all logs' segments is cached. */
const countAgeMsMax = 1_000;

export class SegmentMemory {
  readonly #clock: Clock;
  readonly #partitions: { all(): Iterable<Partition> };
  readonly #gate: MemoryGate;
  #count = 0;
  #countedAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, partitions: { all(): Iterable<Partition> }, memory: StateMemory) {
    this.#clock = clock;
    this.#partitions = partitions;
    this.#gate = memory.gate("segments");
    memory.add("segments", {
      use: () => ({ heapBytes: this.#recentCount() * segmentBytes }),
      holders: () => this.#holders(),
    });
  }

  /** The error for a batch of this size, if it would start a segment for which the memory budget has no space. */
  rejectionOf(partition: Partition, batchBytes: number): Failure | undefined {
    const { log, topicName, id } = partition;
    if (log.segmentCount <= freeSegmentsMax || !log.wouldRoll(batchBytes)) return undefined;
    const what = `another segment of ${topicName}-${id.partition}, which has ${log.segmentCount}`;
    const rejection = this.#gate.rejectionOfGrowth(what);
    // A burst must not get past the budget before the next count.
    if (rejection === undefined) this.#count += 1;
    return rejection;
  }

  #recentCount(): number {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#countedAtMs >= countAgeMsMax) {
      this.#countedAtMs = nowMs;
      this.#count = 0;
      for (const partition of this.#partitions.all()) this.#count += countedSegmentsOf(partition);
    }
    return this.#count;
  }

  *#holders(): Iterable<Holder> {
    const counts = new Map<string, number>();
    for (const partition of this.#partitions.all()) {
      const count = countedSegmentsOf(partition);
      if (count > 0) counts.set(partition.topicName, count + (counts.get(partition.topicName) ?? 0));
    }
    for (const [name, count] of counts) yield resourceHolder("topic", name, count * segmentBytes);
  }
}

function countedSegmentsOf({ log }: Partition): number {
  return Math.max(0, log.segmentCount - freeSegmentsMax);
}
