// Remembers, from one pass over the committed offsets to the next, how long each has not moved while
// records were waiting.

import type { TopicPositions } from "@varve/coordinators";
import type { Clock } from "@varve/runtime";

/** A consumer group has stalled if its members leave a waiting record uncommitted for this long. */
export const stallMs = 60_000;

/**
 * The partitions of one topic in which records wait for one group, in order, as a flat list of triples: the
 * partition, the committed offset, and the monotonic time since which the offset has not moved.
 */
type Waiting = number[];

export class StallTracker {
  readonly #clock: Clock;
  #lastWaiting = new Map<string, Waiting>();
  #waiting = new Map<string, Waiting>();
  /** The groups whose offset has moved in a partition with a backlog, and when (monotonic). */
  readonly #movedMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Starts tracking one group's offsets in one topic. Call the returned function for each partition in which
   * records wait, in ascending order. It returns how long the offset has stayed the same, in milliseconds.
   */
  track({ groupId, topicId }: TopicPositions): (partition: number, offset: number) => number {
    const key = `${topicId} ${groupId}`;
    const nowMs = this.#clock.monotonicMs();
    const last = this.#lastWaiting.get(key) ?? [];
    const next: Waiting = [];
    let at = 0;
    return (partition, offset) => {
      while (at < last.length && last[at]! < partition) at += 3;
      const wasWaiting = last[at] === partition;
      const hasMoved = wasWaiting && last[at + 1] !== offset;
      if (hasMoved) this.#movedMs.set(groupId, nowMs);
      const sinceMs = wasWaiting && !hasMoved ? last[at + 2]! : nowMs;
      if (next.length === 0) this.#waiting.set(key, next);
      next.push(partition, offset, sinceMs);
      return nowMs - sinceMs;
    };
  }

  /** Whether the group has recently advanced in any partition with a backlog. */
  hasMoved(groupId: string): boolean {
    return this.#movedMs.has(groupId);
  }

  /** Ends one check of all groups, and forgets the offsets that were not passed to `track` during it. */
  endPass(): void {
    this.#lastWaiting = this.#waiting;
    this.#waiting = new Map();
    const oldestMs = this.#clock.monotonicMs() - stallMs;
    for (const [groupId, movedMs] of this.#movedMs) if (movedMs < oldestMs) this.#movedMs.delete(groupId);
  }
}
