// A job queue with the blocks that a coordinator would store for it, and a clock that tests move.

import { parseQueueConfig } from "@varve/model";
import { BlockMap } from "../../src/queues/collections/block-map.ts";
import { JobQueue, ReadyView } from "../../src/queues/index.ts";

const silent = { count() {}, finished() {}, admitted() {}, succeededBy() {} };

export class StoredQueue {
  readonly blocks = new BlockMap<Uint8Array>();
  nowMs = 1_000_000;
  /** How far the wall clock is off. */
  wallErrorMs = 0;
  jobs: JobQueue;
  readonly #create: (settings) => JobQueue;

  constructor(config: Record<string, string | number> = {}, { packsBacklogs = true, observer = {} } = {}) {
    this.#create = (settings) => {
      const jobs = new JobQueue(settings, { ...silent, ...observer });
      if (!packsBacklogs) jobs.packing.blockedJobsMax = Number.POSITIVE_INFINITY;
      return jobs;
    };
    this.jobs = this.#create(settingsOf(config));
    this.jobs.reset(0, 0);
  }

  get now() {
    return { wallMs: this.nowMs + this.wallErrorMs, monotonicMs: this.nowMs };
  }

  append(
    ...jobs: { keyHash?: number; delayMs?: number; priority?: number; expiresMs?: number; rules?: object }[]
  ): void {
    const { readOffset } = this.jobs.head;
    const added = jobs.map(({ keyHash = 0, delayMs = 0, ...traits }, at) => ({
      ...traits,
      offset: readOffset + at,
      keyHash,
      dueMs: this.nowMs + delayMs,
      isDelayed: delayMs > 0,
      cause: undefined,
    }));
    this.jobs.append(added, readOffset + jobs.length, 0);
  }

  view(accepts): ReadyView {
    const view = new ReadyView(accepts);
    this.jobs.views.add(view);
    return view;
  }

  acquire(memberId: string, limit: number, selection = {}, runMax = Number.POSITIVE_INFINITY): number[] {
    const lockNext = this.jobs.locker(memberId, selection);
    const offsets: number[] = [];
    do {
      this.jobs.advance(this.now);
      const job = this.jobs.next(this.now, selection);
      if (job === undefined) continue;
      const count = this.jobs.runLength(job, Math.min(runMax, limit - offsets.length), selection);
      lockNext(job, this.now, false, count);
      for (let index = 0; index < count; index += 1) offsets.push(job.offset + index);
    } while (offsets.length < limit && this.jobs.canLock && this.jobs.hasCandidates(this.now, selection.view));
    return offsets;
  }

  /** @returns the error code, if any. */
  acknowledge(memberId: string, firstOffset: number, action: object, range: object = {}): string | undefined {
    return this.jobs.acknowledge(memberId, { firstOffset, lastOffset: firstOffset, action, ...range }, this.now)?.code;
  }

  store(changes = this.jobs.takeChanges()): void {
    for (const { index, bytes } of changes) {
      if (bytes.length === 0) this.blocks.delete(index);
      else this.blocks.set(index, bytes);
    }
  }

  /** Continues from the stored blocks, as a new leader would, whose log may end at `truncatedTo`. */
  reload(truncatedTo?: number): void {
    this.jobs = this.#create(this.jobs.settings);
    for (const [index, bytes] of [...this.blocks].sort(([one], [other]) => one - other)) {
      this.jobs.restore({ index, bytes }, this.now);
      if (index === 0 && truncatedTo !== undefined) this.jobs.truncate(truncatedTo, 0);
    }
  }

  offsets(): number[] {
    return this.jobs.peek(0, Number.POSITIVE_INFINITY).map(({ offset }) => offset);
  }
}

export function settingsOf(config: Record<string, string | number>) {
  return parseQueueConfig(new Map(Object.entries(config).map(([key, value]) => [key, String(value)])));
}
