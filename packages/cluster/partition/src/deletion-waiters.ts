// DeleteRecords requests that wait until the ISR has raised its log start offset.

import type { Failure, Offset } from "@varve/model";
import type { CommitCallback } from "./commit-waiters.ts";
import type { FollowerReport } from "./follower-report.ts";

interface PendingDeletion {
  /** The log start offset to wait for. */
  readonly start: Offset;
  readonly done: CommitCallback;
}

export class DeletionWaiters {
  readonly #pending = new Set<PendingDeletion>();

  /**
   * Registers a wait until the replicas have deleted the records below `start`.
   * @returns a function that cancels the wait.
   */
  add(start: Offset, done: CommitCallback): () => void {
    const deletion: PendingDeletion = { start, done };
    this.#pending.add(deletion);
    return () => this.#pending.delete(deletion);
  }

  /**
   * Completes the deletions that the leader and all these followers have applied.
   * @param reports undefined for a follower that has not reported.
   */
  release(leaderLogStart: Offset, reports: readonly (FollowerReport | undefined)[]): void {
    if (this.#pending.size === 0) return;
    let least = leaderLogStart;
    for (const report of reports) {
      if (report?.logStart === undefined) return;
      if (report.logStart < least) least = report.logStart;
    }
    for (const deletion of this.#pending) {
      if (deletion.start > least) continue;
      this.#pending.delete(deletion);
      deletion.done(undefined);
    }
  }

  fail(failure: Failure): void {
    for (const { done } of this.#pending) done(failure);
    this.#pending.clear();
  }
}
