// The background passes over one shard's groups: rebalances after topic changes, and offset expiry.

import { outcomeOf } from "@varve/api";
import { failureOf } from "@varve/model";
import { deletionTimeMs, sleep, TimeSlicer } from "@varve/runtime";
import { expireOffsets } from "./decide/delete.ts";
import { trimHistory } from "./decide/history-entries.ts";
import { refreshTopics } from "./decide/rebalance.ts";
import { type Membership, retryBackoffMs } from "./membership.ts";
import type { ShardContext } from "./shard-context.ts";
import type { Group } from "./state.ts";

export class GroupSweeps {
  readonly #shard: ShardContext;
  readonly #membership: Membership;
  #refresh: "idle" | "running" | "due" = "idle";

  /** Starts expiring offsets in the background, until the store closes. */
  constructor(shard: ShardContext, membership: Membership) {
    this.#shard = shard;
    this.#membership = membership;
    this.#expirePeriodically().catch(failureOf);
  }

  topicsChanged(): void {
    const wasIdle = this.#refresh === "idle";
    this.#refresh = "due";
    if (wasIdle) this.#refreshTopics().catch(failureOf);
  }

  async #refreshTopics(): Promise<void> {
    const { clock, store, context } = this.#shard;
    const refresh = (group: Group) => this.#membership.accept(group.groupId, refreshTopics(group, context()));
    while (this.#refresh === "due") {
      this.#refresh = "running";
      while (!(await this.#forEach(store.state.active, refresh))) await sleep(clock, retryBackoffMs, store.signal);
    }
    this.#refresh = "idle";
  }

  /**
   * Expires offsets at intervals. It skips the groups without members until one of them or a topic changes, or
   * something in them is due to expire.
   */
  async #expirePeriodically(): Promise<void> {
    const { clock, store, context, expiryIntervalMs, abandoned } = this.#shard;
    const groups = store.state;
    let last: { readonly idleVersion: number; readonly topicsVersion: unknown; dueMs: number } | undefined;
    for (;;) {
      await sleep(clock, expiryIntervalMs, store.signal);
      const now = { idleVersion: groups.idleVersion, topicsVersion: context().topics.version, dueMs: Infinity };
      const isUnchanged = last?.idleVersion === now.idleVersion && last.topicsVersion === now.topicsVersion;
      const skipsIdle = isUnchanged && deletionTimeMs(clock) < last!.dueMs;
      const isComplete = await this.#forEach(skipsIdle ? groups.active : groups.values(), (group) => {
        store.accept(trimHistory(group, context()), true);
        const { records, dueMs } = expireOffsets(group, { ...context(), nowMs: deletionTimeMs(clock) });
        now.dueMs = Math.min(now.dueMs, dueMs);
        store.accept(records, true);
      });
      if (!skipsIdle) last = isComplete ? now : undefined;
      await abandoned.survey();
    }
  }

  /**
   * Calls `update` for each group, and yields to the event loop in between.
   * @returns false if a write was rejected.
   * @throws once the coordinator has closed.
   */
  async #forEach(groups: Iterable<Group>, update: (group: Group) => void): Promise<boolean> {
    const { clock, store } = this.#shard;
    let isComplete = true;
    const slicer = new TimeSlicer(clock);
    for (const group of groups) {
      store.signal.throwIfAborted();
      if (outcomeOf(() => update(group)).kind === "failed") isComplete = false;
      if (slicer.shouldYield) await slicer.yieldNow();
    }
    return isComplete;
  }
}
