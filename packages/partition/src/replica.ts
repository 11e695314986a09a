// Replica state that outlives a role: the high watermark, and pending truncations and deletions.
// A truncation completes even if the leader changes; the next role waits for it.

import type { PartitionLog } from "@varve/log";
import { failureOf, type Offset } from "@varve/model";
import type { Cut } from "./comparison.ts";

/**
 * Waits before a disk retry.
 * @param tries failed attempts so far.
 */
export type Pause = (tries: number) => Promise<void>;

export class Replica {
  readonly log: PartitionLog;
  #highWatermark: Offset;
  #cut: Promise<void> | undefined;
  /** The leader's log start offset, which the local log may not have reached yet. */
  #deletedBelow = 0;
  #deleting: Promise<void> | undefined;

  constructor(log: PartitionLog) {
    this.log = log;
    this.#highWatermark = log.logStart;
  }

  /** Decreases only if the log is truncated below it. */
  get highWatermark(): Offset {
    const { logStart, logEnd } = this.log;
    return Math.min(logEnd, Math.max(logStart, this.#highWatermark)) as Offset;
  }

  /** Raises the high watermark. The log must match the leader's up to `end`. */
  committed(end: Offset): void {
    if (end <= this.#highWatermark) return;
    this.#highWatermark = end;
    this.log.noteHighWatermark(end);
  }

  /**
   * Deletes records below the leader's log start, up to the local log end. This continues across
   * leader changes, or this broker could become leader and serve them again.
   * @returns a promise for the durable deletion; undefined if none is pending.
   */
  deletedBelow(start: Offset, pause: Pause): Promise<void> | undefined {
    if (start > this.#deletedBelow) this.#deletedBelow = start;
    if (this.#startDue > this.log.logStart && this.log.offline === undefined) this.#deleting ??= this.#delete(pause);
    return this.#deleting;
  }

  /** Caps a pending deletion at the log end, since it does not apply to the new epoch's records. */
  epochBegins(): void {
    this.#deletedBelow = Math.min(this.#deletedBelow, this.log.logEnd);
  }

  /** The truncation in progress, if any. */
  get settled(): Promise<void> | undefined {
    return this.#cut;
  }

  /**
   * Resolves when the truncation is durable or the log is offline.
   * @param leaderEpoch the epoch whose leader requested it.
   */
  cut(cut: Cut, leaderEpoch: number, pause: Pause): Promise<void> {
    const made = this.#make(this.#cut, cut, leaderEpoch, pause).then(() => {
      this.#highWatermark = Math.min(this.#highWatermark, this.log.logEnd) as Offset;
      // A pending deletion does not apply to records appended after the truncation.
      this.#deletedBelow = Math.min(this.#deletedBelow, this.log.logEnd);
      if (this.#cut === made) this.#cut = undefined;
    });
    this.#cut = made;
    return made;
  }

  get #startDue(): Offset {
    return Math.min(this.#deletedBelow, this.log.logEnd) as Offset;
  }

  async #delete(pause: Pause): Promise<void> {
    for (let tries = 1; this.#startDue > this.log.logStart && this.log.offline === undefined; tries += 1) {
      try {
        await this.log.raiseLogStart(this.#startDue);
      } catch (error) {
        failureOf(error);
        await pause(tries);
      }
    }
    this.#deleting = undefined;
  }

  async #make(before: Promise<void> | undefined, cut: Cut, leaderEpoch: number, pause: Pause): Promise<void> {
    await before;
    for (let tries = 1; this.log.offline === undefined; tries += 1) {
      try {
        if (cut.kind === "truncate") await this.log.truncateTo(cut.end, leaderEpoch);
        else await this.log.resetTo(cut.start);
        return;
      } catch (error) {
        // The log is in an intermediate state, so retry until the truncation succeeds.
        failureOf(error);
        await pause(tries);
      }
    }
  }
}
