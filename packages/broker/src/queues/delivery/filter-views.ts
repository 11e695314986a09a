// The filters with which workers acquire from one queue partition. A filter keeps its view between
// requests, so that it tests each record about once.

import { type JobQueue, ReadyView } from "@varve/coordinators";
import { ClusterError, compileJobFilter } from "@varve/model";
import { filtersPerPartitionMax, queueIdleMsMax } from "../limits.ts";
import type { RecordCache } from "../reading/record-cache.ts";

interface Entry {
  readonly view: ReadyView;
  /** Requests in progress. */
  users: number;
  /** Monotonic. */
  usedMs: number;
}

export class FilterViews {
  readonly #jobs: JobQueue;
  readonly #cache: RecordCache;
  /** By filter, least recently opened first. */
  readonly #entries = new Map<string, Entry>();

  constructor(jobs: JobQueue, cache: RecordCache) {
    this.#jobs = jobs;
    this.#cache = cache;
  }

  /** Call `close` afterwards. @throws {ClusterError} INVALID_CONFIG, POLICY_VIOLATION */
  open(filter: string): ReadyView {
    const entry = this.#entries.get(filter) ?? this.#create(filter);
    this.#entries.delete(filter);
    this.#entries.set(filter, entry);
    entry.users += 1;
    return entry.view;
  }

  close(filter: string, nowMs: number): void {
    const entry = this.#entries.get(filter)!;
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
