// One log's key index. The newest entries are in memory, and are usually added as their batch is appended. Older ones
// are in runs on disk. Whatever is missing is read from the log in the background.

import { failureOf, getOrInsert, partitionKey } from "@varve/model";
import { DiskError, type Timer } from "@varve/runtime";
import type { KeyIndexStatus, KeyOffsets, LogKeys, UnindexedRange } from "../log-keys.ts";
import { BackgroundLoop, retryMs } from "./background-loop.ts";
import { EntryBuffer } from "./entry-buffer.ts";
import { type IndexContext, rangeOf, readKeys, type SharedContext } from "./index-context.ts";
import { KeyScanner } from "./key-scanner.ts";
import { type IndexedLog, RunSet } from "./run-set.ts";
import { gapsIn, Upkeep } from "./upkeep.ts";

/** The most full buffers that wait for the disk. With more, the index falls behind its log. */
const closedBuffersMax = 16;

export class KeyIndex implements LogKeys {
  readonly #context: IndexContext;
  readonly #upkeep: Upkeep;
  readonly #formerClosed: Promise<unknown> | undefined;
  readonly #loops: Readonly<Record<keyof SharedContext["permits"], BackgroundLoop>>;
  readonly #watchers = new Map<number | undefined, Set<() => void>>();
  /** The newest entries. Undefined until the runs are loaded. A truncation replaces it, which voids all work begun. */
  #tail: KeyScanner | undefined;
  /** Whether the tail is being read from the log, so that appends must not add to it. */
  #isFollowing = false;
  #mayStart = false;
  #isClosed = false;
  #holeTimer: Timer | undefined;
  #behindSinceMs: number | undefined;
  #memoryBytes = 0;

  /**
   * Starts to load or build the index.
   * @param settledEnd as in {@link IndexContext}.
   * @param formerClosed settles once the log's former index no longer touches its files.
   */
  constructor(shared: SharedContext, log: IndexedLog, settledEnd: () => number, formerClosed?: Promise<unknown>) {
    this.#formerClosed = formerClosed;
    this.#context = { shared, log, settledEnd, runs: new RunSet(shared, partitionKey(log.id), log) };
    this.#upkeep = new Upkeep(this.#context);
    const loop = (kind: keyof SharedContext["permits"], step: () => Promise<boolean>) =>
      new BackgroundLoop(shared.clock, shared.permits[kind], () => step().finally(() => this.#onProgress()));
    this.#loops = {
      follow: loop("follow", () => this.#follow()),
      flush: loop("flush", () => this.#flush()),
      upkeep: loop("upkeep", () => this.#keepUp()),
    };
    void Promise.resolve(formerClosed).then(() => {
      this.#mayStart = true;
      this.#loops.follow.wake();
    });
  }

  get status(): KeyIndexStatus {
    const { id } = this.#context.log;
    const problem = Object.values(this.#loops).find((loop) => loop.problem)?.problem ?? this.#upkeep.holes[0]?.message;
    const behind = { unindexed: this.#unindexed, behindSinceMs: this.#behindSinceMs };
    return { id, memoryBytes: this.#memoryBytes, ...behind, problem };
  }

  get indexedEnd(): number {
    return this.#tail?.end ?? 0;
  }

  /** The memory that `flushNewest` frees. */
  get newestBytes(): number {
    return this.#tail !== undefined && this.#tail.open.count > 0 ? this.#tail.open.memoryBytes : 0;
  }

  /** Writes the newest entries as a run, although their buffer is not full. */
  flushNewest(): void {
    this.#tail?.restartAt();
    this.#loops.flush.wake();
  }

  /** Indexes batches that were just appended, and that are only borrowed. If that would take long, it reads them later. */
  appended(batches: Uint8Array, formerEnd: number): void {
    const tail = this.#tail;
    if (tail?.end === formerEnd && !this.#isFollowing && tail.closed.length < closedBuffersMax) {
      const { open } = tail;
      const { memoryBytes } = open;
      const steps = tail.scan(batches);
      try {
        if (steps.next().done !== true) steps.return();
      } catch (error) {
        // Reading the batch from the log meets the same error.
        failureOf(error);
      }
      if (tail.open !== open) this.#loops.flush.wake();
      if (tail.open !== open || open.memoryBytes !== memoryBytes) this.#countMemory();
    }
    if (tail?.end !== this.#context.log.logEnd) this.#loops.follow.wake();
  }

  /** Forgets the records that a truncation or a reset has removed. */
  truncated(): void {
    if (this.#tail === undefined) return;
    this.#upkeep.holes = [];
    this.#restartTail();
  }

  /** Checks for runs that retention or compaction has made obsolete. */
  tidy(): void {
    this.#loops.upkeep.wake();
  }

  surelyLacks(hash: number, from: number): boolean {
    const tail = this.#tail;
    const { logEnd } = this.#context.log;
    if (tail?.end !== logEnd) return from >= logEnd;
    let until = tail.end;
    for (let at = tail.closed.length; until > from; at--) {
      const buffer = at === tail.closed.length ? tail.open : tail.closed[at];
      if (buffer?.until !== until || buffer.find(hash, from, until).length > 0) return false;
      until = buffer.from;
    }
    return true;
  }

  async find(hash: number, start: number, end: number, isBackward = false): Promise<KeyOffsets | UnindexedRange> {
    const { log, runs } = this.#context;
    for (let [from, until] = [start, end]; ;) {
      from = Math.max(from, log.logStart);
      if (from >= until) return { kind: "offsets", offsets: [], next: isBackward ? start : end };
      const offset = isBackward ? until - 1 : from;
      const holds = (span: { readonly from: number; readonly until: number }) =>
        span.from <= offset && offset < span.until;
      const source = this.#buffers.find(holds) ?? (this.#tail && runs.all.findLast(holds));
      if (source === undefined)
        return { kind: "unindexed", from: offset, corruption: this.#upkeep.holes.find(holds)?.message };
      const [first, last] = [Math.max(from, source.from), Math.min(until, source.until)];
      let found: KeyOffsets;
      if (source instanceof EntryBuffer) {
        const offsets = source.find(hash, first, last);
        found = { kind: "offsets", offsets: isBackward ? offsets.reverse() : offsets, next: isBackward ? first : last };
      } else {
        try {
          found = await source.find(hash, first, last, isBackward);
        } catch (error) {
          if (!source.isBroken) throw error;
          // If the run was merged meanwhile, its successor has the entries.
          runs.dropInvalid();
          this.tidy();
          continue;
        }
      }
      if (found.offsets.length > 0) return found;
      if (isBackward) until = found.next;
      else from = found.next;
    }
  }

  watch(hash: number | undefined, wake: () => void): () => void {
    const watchers = getOrInsert(this.#watchers, hash, () => new Set());
    watchers.add(wake);
    return () => {
      if (watchers.delete(wake) && watchers.size === 0) this.#watchers.delete(hash);
    };
  }

  /** Stops all work, and closes the files. @param deletesFiles whether the topic no longer has an index. */
  async close(deletesFiles = false): Promise<void> {
    const { runs } = this.#context;
    this.#isClosed = true;
    this.#notifyAll();
    this.#tail = undefined;
    this.#holeTimer?.cancel();
    await Promise.all([this.#formerClosed, ...Object.values(this.#loops).map((loop) => loop.close())]);
    if (deletesFiles) {
      runs.drop(() => true);
      // A file that stays is harmless, and goes with its log.
      await runs.deleteObsolete().catch((error: unknown) => error instanceof DiskError || Promise.reject(error));
    }
    await runs.close();
    this.#countMemory();
  }

  get #buffers(): readonly EntryBuffer[] {
    return this.#tail === undefined ? [] : [...this.#tail.closed, this.#tail.open];
  }

  get #unindexed(): number {
    const { log, runs } = this.#context;
    const gaps = gapsIn([...runs.all, ...this.#buffers], log.logStart, log.logEnd);
    return gaps.reduce((sum, { from, until }) => sum + until - from, 0);
  }

  #restartTail(): void {
    const { log, runs, shared } = this.#context;
    const onKey = (hash: number) => this.#watchers.size > 0 && this.#notify(hash);
    runs.dropInvalid();
    this.#notifyAll();
    this.#tail = new KeyScanner(Math.max(log.logStart, runs.end), Number.POSITIVE_INFINITY, shared.compression, onKey);
    this.#loops.follow.wake();
    this.tidy();
  }

  /** Loads the runs, or reads a piece of the log that the tail lacks. */
  async #follow(): Promise<boolean> {
    const { log, runs } = this.#context;
    const tail = this.#tail;
    if (tail === undefined) {
      if (!this.#mayStart) return false;
      await runs.load();
      if (!this.#isClosed) this.#restartTail();
      return true;
    }
    if (tail.end >= log.logEnd || tail.closed.length >= closedBuffersMax) return false;
    this.#isFollowing = true;
    try {
      const hole = await readKeys(this.#context, tail, () => tail === this.#tail);
      if (hole !== undefined && tail === this.#tail) {
        this.#upkeep.noteHole(hole, hole.message);
        this.#notifyAll();
        tail.restartAt(hole.until);
        this.tidy();
      }
    } finally {
      this.#isFollowing = false;
    }
    if (tail.closed.length > 0) this.#loops.flush.wake();
    return true;
  }

  /** Writes the oldest full buffer as a run. */
  async #flush(): Promise<boolean> {
    const { log, runs } = this.#context;
    const tail = this.#tail;
    const buffer = tail?.closed[0];
    // A truncation lowers the log end before it calls `truncated`, and the log no longer has the buffer's epoch.
    if (buffer === undefined || buffer.until > log.logEnd) return false;
    // Nothing is known of how far the log was compacted when the entries were added.
    const range = { ...rangeOf(log, buffer), cleanedOffset: 0 };
    await runs.write(range, [buffer.sorted()], false, () => tail === this.#tail).finally(() => this.tidy());
    tail!.closed.shift();
    this.#loops.follow.wake();
    return true;
  }

  async #keepUp(): Promise<boolean> {
    const tail = this.#tail;
    if (tail === undefined) return false;
    if (await this.#upkeep.step(this.#buffers[0]!.from, () => tail === this.#tail)) return true;
    this.#holeTimer?.cancel();
    if (this.#upkeep.holes.length > 0 && !this.#isClosed)
      this.#holeTimer = this.#context.shared.clock.setTimer(retryMs, () => this.tidy());
    return false;
  }

  #onProgress(): void {
    const nowMs = this.#context.shared.clock.monotonicMs();
    this.#behindSinceMs = this.#unindexed === 0 ? undefined : (this.#behindSinceMs ?? nowMs);
    this.#countMemory();
    this.#notify(undefined);
  }

  #notify(hash: number | undefined): void {
    for (const wake of this.#watchers.get(hash) ?? []) wake();
  }

  #notifyAll(): void {
    for (const hash of this.#watchers.keys()) this.#notify(hash);
  }

  #countMemory(): void {
    const { runs, shared } = this.#context;
    const before = this.#memoryBytes;
    this.#memoryBytes = [...this.#buffers, ...runs.all].reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
    shared.onMemory(this.#memoryBytes - before);
  }
}
