// Gathers restored sessions that are far behind, so that they share passes over the log. Without it,
// the cost of a reconnect storm is the backlog times the number of sessions.

import type { Clock, Timer } from "@varve/runtime";
import type { Track } from "./track.ts";

/**
 * The lag, in offsets, below which a restored session reads its backlog at once, instead of waiting to share the
 * read with other sessions. Such a short read costs about as much as the connection.
 */
const lagMin = 1_024;
/**
 * The assumed speed of reading a backlog. It sets the interval between the shared backlog reads of restored
 * sessions, so that they take a small share of a core.
 */
const offsetsPerMs = 100;
/**
 * The longest that restored sessions wait for the previous shared backlog read to end before theirs starts. A read
 * may not end while a partition is unavailable.
 */
const waitMsMax = 10_000;
const pollMs = 50;

interface Batch {
  /** The restored sessions that are reading their backlog together now. */
  readonly scanning: readonly Track[];
  /** The restored sessions that wait to read their backlog together, once the current read has ended. */
  readonly waiting: Set<Track>;
  readonly startedMs: number;
  timer: Timer;
}

/**
 * Groups restored sessions that are far behind, so that they share one read of the backlog. Sessions share a read
 * only if their lags are within a factor of four, so a short read never waits for a long one.
 */
export class ResumeBatches {
  readonly #clock: Clock;
  readonly #join: (track: Track) => void;
  /** The groups of restored sessions, each keyed by the least lag that it covers. */
  readonly #batches = new Map<number, Batch>();

  constructor(clock: Clock, join: (track: Track) => void) {
    this.#clock = clock;
    this.#join = join;
  }

  /**
   * Schedules the reading of a restored session's backlog. Calls `join` now, or when the next read that it can
   * share with other sessions starts.
   * @param lag in offsets.
   */
  add(track: Track, lag: number): void {
    this.delete(track);
    if (lag < lagMin) return this.#join(track);
    let size = lagMin;
    while (4 * size <= lag) size *= 4;
    const batch = this.#batches.get(size);
    if (batch === undefined) this.#start(size, [track]);
    else batch.waiting.add(track);
  }

  delete(track: Track): void {
    for (const { waiting } of this.#batches.values()) waiting.delete(track);
  }

  close(): void {
    for (const { timer } of this.#batches.values()) timer.cancel();
    this.#batches.clear();
  }

  #start(size: number, scanning: Track[]): void {
    const timer = this.#clock.setTimer(Math.min((2 * size) / offsetsPerMs, waitMsMax), () => this.#review(size));
    this.#batches.set(size, { scanning, waiting: new Set(), startedMs: this.#clock.monotonicMs(), timer });
    for (const track of scanning) this.#join(track);
  }

  #review(size: number): void {
    const batch = this.#batches.get(size)!;
    const { scanning, waiting, startedMs } = batch;
    if (this.#clock.monotonicMs() - startedMs < waitMsMax && scanning.some(isSearching))
      batch.timer = this.#clock.setTimer(pollMs, () => this.#review(size));
    else if (waiting.size > 0) this.#start(size, [...waiting]);
    else this.#batches.delete(size);
  }
}

function isSearching(track: Track): boolean {
  return track.isResuming && track.scans.some((scan) => scan?.members.has(track));
}
