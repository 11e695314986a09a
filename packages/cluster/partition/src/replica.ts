// Replica state that outlives a role: the high watermark, and pending truncations and deletions.
// A truncation completes even if the leader changes; the next role waits for it.

import type { PartitionLog } from "@varve/log";
import { failureOf, type NodeId, type Offset } from "@varve/model";
import type { Truncation } from "./divergence.ts";

/**
 * Waits before a disk retry.
 * @param tries failed attempts so far.
 */
export type RetryBackoff = (tries: number) => Promise<void>;

/**
 * Restores the producer state of a tiered partition's follower, after it has emptied its log to restart at a later
 * offset.
 * @returns the leader's log start, if the follower must first be reset to it.
 * @throws {ClusterError}
 */
export type ProducerRestorer = (from: {
  readonly leader: NodeId;
  readonly leaderEpoch: number;
}) => Promise<Offset | undefined>;

export class Replica {
  readonly log: PartitionLog;
  /** Restores the producer state of a log that was reset. Set only in a tiered partition. */
  restoreProducers: ProducerRestorer | undefined;
  #highWatermark: Offset;
  #truncation: Promise<void> | undefined;
  /** The leader's log start offset, which the local log may not have reached yet. */
  #leaderLogStart = 0;
  #deleting: Promise<void> | undefined;

  constructor(log: PartitionLog) {
    this.log = log;
    this.#highWatermark = log.logStart;
  }

  /** The high watermark as this replica knows it. It decreases only if the log is truncated below it. */
  get highWatermark(): Offset {
    const { logStart, logEnd } = this.log;
    return Math.min(logEnd, Math.max(logStart, this.#highWatermark)) as Offset;
  }

  /** Raises the high watermark. The log must match the leader's up to `end`. */
  raiseHighWatermark(end: Offset): void {
    if (end <= this.#highWatermark) return;
    this.#highWatermark = end;
    this.log.noteHighWatermark(end);
  }

  /**
   * Deletes records below the leader's log start, up to the local log end. This continues across
   * leader changes, or this broker could become leader and serve them again.
   * @returns a promise for the durable deletion; undefined if none is pending.
   */
  deleteBelow(start: Offset, backoff: RetryBackoff): Promise<void> | undefined {
    if (start > this.#leaderLogStart) this.#leaderLogStart = start;
    if (this.#targetLogStart > this.log.logStart && this.log.offline === undefined)
      this.#deleting ??= this.#delete(backoff);
    return this.#deleting;
  }

  /**
   * Prepares for a new leader epoch: caps a pending deletion of records at the log end, since it does not apply to
   * the new epoch's records.
   */
  startEpoch(): void {
    this.#leaderLogStart = Math.min(this.#leaderLogStart, this.log.logEnd);
  }

  /** The truncation in progress, if any. */
  get pendingTruncation(): Promise<void> | undefined {
    return this.#truncation;
  }

  /**
   * Truncates or resets the log, and resolves when that is durable or the log is offline.
   * @param leaderEpoch the epoch whose leader requested it.
   */
  truncate(truncation: Truncation, leaderEpoch: number, backoff: RetryBackoff): Promise<void> {
    const pending = this.#runTruncation(this.#truncation, truncation, leaderEpoch, backoff).then(() => {
      this.#highWatermark = Math.min(this.#highWatermark, this.log.logEnd) as Offset;
      // A pending deletion does not apply to records appended after the truncation.
      this.#leaderLogStart = Math.min(this.#leaderLogStart, this.log.logEnd);
      if (this.#truncation === pending) this.#truncation = undefined;
    });
    this.#truncation = pending;
    return pending;
  }

  get #targetLogStart(): Offset {
    return Math.min(this.#leaderLogStart, this.log.logEnd) as Offset;
  }

  async #delete(backoff: RetryBackoff): Promise<void> {
    for (let tries = 1; this.#targetLogStart > this.log.logStart && this.log.offline === undefined; tries += 1) {
      try {
        await this.log.raiseLogStart(this.#targetLogStart);
      } catch (error) {
        failureOf(error);
        await backoff(tries);
      }
    }
    this.#deleting = undefined;
  }

  async #runTruncation(
    before: Promise<void> | undefined,
    truncation: Truncation,
    leaderEpoch: number,
    backoff: RetryBackoff,
  ): Promise<void> {
    await before;
    for (let tries = 1; this.log.offline === undefined; tries += 1) {
      try {
        if (truncation.kind === "truncate") await this.log.truncateTo(truncation.end, leaderEpoch);
        else await this.log.resetTo(truncation.start);
        return;
      } catch (error) {
        // The log is in an intermediate state, so retry until the truncation succeeds.
        failureOf(error);
        await backoff(tries);
      }
    }
  }
}
