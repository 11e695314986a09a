// Times the group commits, and detects a stalled disk while the slow commit is still running. An
// idle journal is not polled.

import type { Failure } from "@varve/model";
import { type Clock, type Logger, type Timer, untilTickMs } from "@varve/runtime";
import type { CommitTotals } from "../log-store.ts";

/**
 * A commit that takes longer than this counts as a disk stall. SSD garbage collection or kernel writeback can
 * delay a healthy fsync by a second or two.
 */
export const commitMsMax = 3_000;
/**
 * A stall ends after this long without a slow commit, so a flapping disk does not regain
 * leadership.
 */
export const healthyMsMin = 10_000;
export const pollIntervalMs = 250;

export interface StallDetectorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when the disk has become stalled, or has recovered. */
  readonly onStall: () => void;
}

interface Commit {
  isRunning: boolean;
  startedMs: number;
  /**
   * How many periodic checks for a disk stall (polls) had run before this commit started. Counting polls keeps a
   * paused process from looking like a slow disk.
   */
  pollsBefore: number;
}

export class StallDetector {
  readonly #options: StallDetectorOptions;
  /**
   * The latest commit of each source of commits: the journal, a partition that syncs its own segments, or the test
   * of an idle disk. The periodic check removes those that have ended.
   */
  readonly #commits = new Map<object, Commit>();
  readonly #totals = { count: 0, durationMs: 0, bytes: 0 };
  #lastEndedMs: number;
  #polls = 0;
  /** The number of periodic checks for a disk stall since the last one that found a slow commit. */
  #healthyPolls = 0;
  #stall: Failure | undefined;
  #timer: Timer | undefined;

  constructor(options: StallDetectorOptions) {
    this.#options = options;
    this.#lastEndedMs = options.clock.monotonicMs();
  }

  /** How long no commit has been running. */
  get idleMs(): number {
    return this.#oldestRunning() === undefined ? this.#options.clock.monotonicMs() - this.#lastEndedMs : 0;
  }

  /** The age of the oldest running commit, including any wait for a journal file; 0 if idle. */
  get commitMs(): number {
    const oldest = this.#oldestRunning();
    return oldest === undefined ? 0 : this.#options.clock.monotonicMs() - oldest.startedMs;
  }

  get totals(): CommitTotals {
    const pendingMs = this.commitMs;
    return { ...this.#totals, pendingMs, isStalled: this.#stall !== undefined && pendingMs >= commitMsMax };
  }

  get stall(): Failure | undefined {
    return this.#stall;
  }

  /** Starts timing a commit. Call when it starts, or starts waiting for a journal file. */
  commitStarted(owner: object, nowMs: number = this.#options.clock.monotonicMs()): void {
    const commit = this.#commits.get(owner) ?? { isRunning: false, startedMs: 0, pollsBefore: 0 };
    if (commit.isRunning) return;
    commit.isRunning = true;
    commit.startedMs = nowMs;
    commit.pollsBefore = this.#polls;
    this.#commits.set(owner, commit);
    this.#schedulePoll();
  }

  /** Adds a commit's size to the totals. */
  addBytes(bytes: number): void {
    this.#totals.bytes += bytes;
  }

  /** Stops timing a commit. Call when it is durable. */
  commitEnded(owner: object, nowMs: number = this.#options.clock.monotonicMs()): void {
    const commit = this.#commits.get(owner);
    if (commit?.isRunning !== true) return;
    commit.isRunning = false;
    this.#totals.count += 1;
    this.#lastEndedMs = nowMs;
    this.#totals.durationMs += nowMs - commit.startedMs;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #schedulePoll(): void {
    const { clock } = this.#options;
    this.#timer ??= clock.setTimer(untilTickMs(clock, pollIntervalMs), () => {
      this.#timer = undefined;
      this.#poll();
      if (this.#commits.size > 0 || this.#stall !== undefined) this.#schedulePoll();
    });
  }

  #oldestRunning(): Commit | undefined {
    const running = [...this.#commits.values()].filter(({ isRunning }) => isRunning);
    return running.sort((one, other) => one.startedMs - other.startedMs)[0];
  }

  #poll(): void {
    for (const [owner, { isRunning }] of this.#commits) if (!isRunning) this.#commits.delete(owner);
    this.#polls += 1;
    this.#healthyPolls += 1;
    const polls = this.#polls - (this.#oldestRunning()?.pollsBefore ?? this.#polls);
    // The first poll may come right after the commit started.
    if ((polls - 1) * pollIntervalMs >= commitMsMax) this.#reportStall();
    else if (this.#stall !== undefined && this.#healthyPolls * pollIntervalMs >= healthyMsMin) this.#clearStall();
  }

  #reportStall(): void {
    this.#healthyPolls = 0;
    if (this.#stall !== undefined) return;
    const message = `the disk is stalled: an fsync took longer than ${commitMsMax} ms`;
    this.#stall = { code: "KAFKA_STORAGE_ERROR", message };
    const { logger, onStall } = this.#options;
    logger.warn("the disk is stalled; writes are waiting for fsync", { roundMs: this.commitMs });
    onStall();
  }

  #clearStall(): void {
    this.#stall = undefined;
    const { logger, onStall } = this.#options;
    logger.info("the disk is no longer stalled");
    onStall();
  }
}
