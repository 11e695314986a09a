// The background passes over one shard's groups: rebalances after topic changes, and offset expiry.

import { failureOf } from "@varve/model";
import { type Clock, deletionTimeMs, sleep, TimeSlicer } from "@varve/runtime";
import type { ReplicatedState } from "../shard/index.ts";
import type { AbandonedGroups } from "./abandoned-groups.ts";
import type { DecisionContext } from "./decide/context.ts";
import { expireOffsets } from "./decide/delete.ts";
import { type HistoryContext, trimHistory } from "./decide/history-entries.ts";
import { type Membership, retryBackoffMs } from "./membership.ts";
import type { GroupRecord } from "./records/record.ts";
import type { Group, Groups } from "./state.ts";

export interface GroupSweepsOptions extends Pick<HistoryContext, "historyBytesMax"> {
  readonly clock: Clock;
  readonly store: ReplicatedState<Groups, GroupRecord>;
  readonly membership: Pick<Membership, "refreshTopics">;
  readonly abandoned: Pick<AbandonedGroups, "survey">;
  readonly context: () => DecisionContext;
  readonly expiryIntervalMs: number;
}

export class GroupSweeps {
  readonly #options: GroupSweepsOptions;
  #refresh: "idle" | "running" | "due" = "idle";

  /** Starts expiring offsets in the background, until the store closes. */
  constructor(options: GroupSweepsOptions) {
    this.#options = options;
    this.#expirePeriodically().catch(failureOf);
  }

  topicsChanged(): void {
    const wasIdle = this.#refresh === "idle";
    this.#refresh = "due";
    if (wasIdle) this.#refreshTopics().catch(failureOf);
  }

  async #refreshTopics(): Promise<void> {
    const { clock, store, membership } = this.#options;
    while (this.#refresh === "due") {
      this.#refresh = "running";
      while (!(await this.#forEach(store.state.active, (group) => membership.refreshTopics(group))))
        await sleep(clock, retryBackoffMs, store.signal);
    }
    this.#refresh = "idle";
  }

  /**
   * Expires offsets at intervals. It skips the groups without members until one of them or a topic changes, or
   * something in them is due to expire.
   */
  async #expirePeriodically(): Promise<void> {
    const { clock, store, context, expiryIntervalMs, historyBytesMax } = this.#options;
    const groups = store.state;
    let last: { readonly idleVersion: number; readonly topicsVersion: unknown; dueMs: number } | undefined;
    for (;;) {
      await sleep(clock, expiryIntervalMs, store.signal);
      const now = { idleVersion: groups.idleVersion, topicsVersion: context().topics.version, dueMs: Infinity };
      const isUnchanged = last?.idleVersion === now.idleVersion && last.topicsVersion === now.topicsVersion;
      const skipsIdle = isUnchanged && deletionTimeMs(clock) < last!.dueMs;
      const isComplete = await this.#forEach(skipsIdle ? groups.active : groups.values(), (group) => {
        store.accept(trimHistory(group, { ...context(), historyBytesMax }), true);
        const { records, dueMs } = expireOffsets(group, { ...context(), nowMs: deletionTimeMs(clock) });
        now.dueMs = Math.min(now.dueMs, dueMs);
        store.accept(records, true);
      });
      if (!skipsIdle) last = isComplete ? now : undefined;
      await this.#options.abandoned.survey();
    }
  }

  /**
   * Calls `update` for each group, and yields to the event loop in between.
   * @returns false if a write was rejected.
   * @throws once the coordinator has closed.
   */
  async #forEach(groups: Iterable<Group>, update: (group: Group) => void): Promise<boolean> {
    const { clock, store } = this.#options;
    let isComplete = true;
    const slicer = new TimeSlicer(clock);
    for (const group of groups) {
      store.signal.throwIfAborted();
      try {
        update(group);
      } catch (error) {
        failureOf(error);
        isComplete = false;
      }
      if (slicer.shouldYield) await slicer.yieldNow();
    }
    return isComplete;
  }
}
