// Finds the followers that commits are waiting for. Only partitions with recent appends are visited.

import type { NodeId, Offset } from "@varve/model";
import type { Leadership } from "@varve/partition";

/** One log position that a follower has yet to confirm, with the time since which a commit has waited for it. */
interface Sample {
  readonly leadership: Leadership;
  readonly end: Offset;
  readonly sinceMs: number;
}

export class AwaitedFollowers {
  /** Called after each append to a watched partition. */
  onAppend: ((leadership: Leadership, end: Offset) => void) | undefined;
  readonly #listened = new WeakSet<Leadership>();
  /** Leaderships that may have uncommitted records. */
  readonly #uncommitted = new Set<Leadership>();
  readonly #samples = new Map<NodeId, Sample>();

  /**
   * Starts watching a partition's commits for slow followers. Call for a new leadership, and again whenever its
   * ISR changes.
   */
  watch(leadership: Leadership): void {
    this.#uncommitted.add(leadership);
    if (this.#listened.has(leadership)) return;
    this.#listened.add(leadership);
    leadership.listen({
      appended: (_batch, _baseOffset, end) => {
        this.#uncommitted.add(leadership);
        this.onAppend?.(leadership, end);
      },
      watermarksMoved: () => {},
      ended: () => void this.#uncommitted.delete(leadership),
    });
  }

  /**
   * Returns how long a commit has been waiting for each follower, in milliseconds. It lists all ISR members of the
   * partitions with such a commit, with undefined for those that have confirmed everything.
   */
  collect(nowMs: number): Map<NodeId, number | undefined> {
    for (const [follower, { leadership, end }] of this.#samples) {
      if (!this.#uncommitted.has(leadership) || !leadership.awaitedFollowers(end).includes(follower))
        this.#samples.delete(follower);
    }
    const waits = new Map<NodeId, number | undefined>();
    for (const leadership of this.#uncommitted) {
      const { logEnd: end } = leadership;
      const awaited = leadership.awaitedFollowers(end);
      if (awaited.length === 0) this.#uncommitted.delete(leadership);
      else for (const member of leadership.inSyncReplicas) waits.set(member, undefined);
      for (const follower of awaited)
        if (!this.#samples.has(follower)) this.#samples.set(follower, { leadership, end, sinceMs: nowMs });
    }
    for (const [follower, { sinceMs }] of this.#samples) waits.set(follower, nowMs - sinceMs);
    return waits;
  }
}
