// The filters with which workers acquire from one queue partition. A filter keeps its list of matching jobs
// between requests, so that it tests each record about once.

import { type JobQueue, ReadyView } from "@varve/coordinators";
import { ClusterError, compileJobFilter, invariant } from "@varve/model";
import { filtersPerPartitionMax, queueIdleMsMax } from "../limits.ts";
import type { RecordCache } from "../records/record-cache.ts";

interface Entry {
  readonly view: ReadyView;
  /**
   * The number of pending acquire requests that use this filter. The filter's list of candidate jobs may
   * be evicted only at 0, or a waiting request would miss new jobs.
   */
  users: number;
  /** The monotonic time at which the last request with this filter ended. */
  usedMs: number;
}

export class FilterViews {
  readonly #jobs: JobQueue;
  readonly #cache: RecordCache;
  /**
   * For each filter expression that workers have sent, the deliverable jobs that may match it. The
   * filter that was least recently requested comes first, which is the order of eviction.
   */
  readonly #entries = new Map<string, Entry>();

  constructor(jobs: JobQueue, cache: RecordCache) {
    this.#jobs = jobs;
    this.#cache = cache;
  }

  /**
   * Returns the object that finds the deliverable jobs matching a worker's filter expression. Acquire
   * requests with the same filter share it. Call `close` when the request ends.
   * @throws {ClusterError} INVALID_CONFIG for a malformed filter, or POLICY_VIOLATION if too many are in
   *   use.
   */
  open(filter: string): ReadyView {
    const entry = this.#entries.get(filter) ?? this.#create(filter);
    this.#entries.delete(filter);
    this.#entries.set(filter, entry);
    entry.users += 1;
    return entry.view;
  }

  close(filter: string, nowMs: number): void {
    const entry = this.#entries.get(filter)!;
    invariant(entry.users > 0, "a filter was closed more often than it was opened");
    entry.users -= 1;
    entry.usedMs = nowMs;
  }

  dropIdle(nowMs: number): void {
    for (const [filter, { users, usedMs }] of this.#entries)
      if (users === 0 && nowMs - usedMs >= queueIdleMsMax) this.#drop(filter);
  }

  #create(filter: string): Entry {
    const matches = compileJobFilter(filter);
    if (this.#entries.size >= filtersPerPartitionMax) {
      const unused = [...this.#entries].find(([, { users }]) => users === 0);
      if (unused === undefined)
        throw new ClusterError("POLICY_VIOLATION", `workers already wait with ${filtersPerPartitionMax} other filters`);
      this.#drop(unused[0]);
    }
    const view = new ReadyView(({ offset }) => {
      const run = this.#cache.get(offset);
      return run && matches(run.record(offset));
    });
    this.#jobs.views.add(view);
    return { view, users: 0, usedMs: 0 };
  }

  #drop(filter: string): void {
    this.#jobs.views.delete(this.#entries.get(filter)!.view);
    this.#entries.delete(filter);
  }
}
