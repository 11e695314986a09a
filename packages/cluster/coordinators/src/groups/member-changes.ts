// Schedules the joins and leaves of one shard. Each runs the assignor over its whole group, so a
// large group collects them for a moment and rebalances once. All of them run in short steps.

import { outcomeOf } from "@varve/api";
import type { Clock } from "@varve/runtime";
import { StepQueue } from "../shard/index.ts";
import type { MemberChange } from "./decide/change-members.ts";
import { largeGroupSizeMin } from "./limits.ts";
import type { Group, Groups } from "./state.ts";

/**
 * How long a group of this size collects joins and leaves for one rebalance. With 1,000 members that is 50 ms,
 * which bounds its share of the CPU.
 */
export function collectMsOf(groupSize: number): number {
  return Math.ceil(groupSize / 20);
}

export interface PendingChange<Result> {
  /** The member that joins or leaves. Undefined if an operator names it by its instance id. */
  readonly memberId: string | undefined;
  /**
   * Returns the join or leave in the form that lets it share one rebalance with others, or undefined if it needs a
   * decision of its own. May throw a `ClusterError`.
   */
  describe(group: Group): MemberChange | undefined;
  /**
   * Completes the join or leave request.
   * @param isApplied whether a shared rebalance has added or removed the member already.
   */
  finish(isApplied: boolean): Promise<Result>;
}

export class MemberChanges {
  readonly #clock: Clock;
  readonly #steps: StepQueue;
  readonly #groups: Groups;
  readonly #applyBatch: (group: Group, changes: readonly MemberChange[]) => ReadonlySet<string>;
  /** The joins and leaves that are being collected, by group id. Their `finish` settles the promise of `submit`. */
  readonly #collected = new Map<string, PendingChange<void>[]>();

  /**
   * Creates the collector of joins and leaves.
   * @param applyBatch returns the members that it changed.
   */
  constructor(
    clock: Clock,
    groups: Groups,
    applyBatch: (group: Group, changes: readonly MemberChange[]) => ReadonlySet<string>,
  ) {
    this.#clock = clock;
    this.#steps = StepQueue.of(clock);
    this.#groups = groups;
    this.#applyBatch = applyBatch;
  }

  submit<Result>(groupId: string, change: PendingChange<Result>): Promise<Result> {
    return this.#steps.run(() => {
      if (!this.#collected.has(groupId)) {
        const size = this.#groups.get(groupId)?.members.size ?? 0;
        if (size < largeGroupSizeMin) return change.finish(false);
        this.#collected.set(groupId, []);
        this.#clock.setTimer(collectMsOf(size), () => this.#steps.push(() => this.#flush(groupId)));
      }
      return new Promise((resolve) => {
        this.#collected
          .get(groupId)!
          .push({ ...change, finish: async (isApplied) => resolve(change.finish(isApplied)) });
      });
    });
  }

  #flush(groupId: string): void {
    const pending = this.#collected.get(groupId)!;
    this.#collected.delete(groupId);
    const group = this.#groups.get(groupId);
    const applied = group?.members.size ? this.#batch(group, pending) : undefined;
    for (const change of pending) this.#steps.push(() => void change.finish(applied?.has(change) === true));
  }

  /**
   * Applies a group's collected joins and leaves with one rebalance. Only a member's first change joins the batch,
   * so its changes keep their order.
   */
  #batch(group: Group, pending: readonly PendingChange<void>[]): ReadonlySet<PendingChange<void>> {
    const seen = new Set<string | undefined>();
    const batch = new Map<PendingChange<void>, MemberChange>();
    for (const change of pending) {
      const described = outcomeOf(() => change.describe(group));
      const value = described.kind === "ok" ? described.value : undefined;
      if (value !== undefined && !seen.has(value.memberId)) batch.set(change, value);
      seen.add(value?.memberId ?? change.memberId);
    }
    // If the batch cannot be written, each change tries alone and gets its own error.
    const changed = outcomeOf(() => this.#applyBatch(group, [...batch.values()]));
    return new Set(
      [...batch.keys()].filter((change) => changed.kind === "ok" && changed.value.has(batch.get(change)!.memberId)),
    );
  }
}
