// The latest finished jobs of a partition, with their endings and durations.

import type { FinishedJob, JobEnding } from "@varve/api";
import type { Offset } from "@varve/model";
import { BlockLog } from "./block-log.ts";

/** The ways in which a job can end, indexed by their stored code. Code 0 stands for an unfinished job. */
export const storedEndings: readonly (JobEnding | undefined)[] = [
  undefined,
  "accepted",
  "deadLettered",
  "dropped",
  "cancelled",
  "purged",
  "expired",
  "deduplicated",
  "filtered",
  "removed",
];

const field = { offset: 0, endTime: 8, duration: 16, deliveryCount: 20, ending: 22 };
const entryBytes = 23;
const blockEntries = 32;
const unknownDuration = 0xffff_ffff;

export class JobHistory {
  readonly log: BlockLog = new BlockLog(1, entryBytes, blockEntries);
  /** By offset, how many milliseconds each unfinished job's last attempt took. This is kept only in memory. */
  readonly #durations = new Map<number, number>();
  #jobsMax = 0;

  get isEnabled(): boolean {
    return this.#jobsMax > 0;
  }

  configure(jobsMax: number): void {
    this.#jobsMax = jobsMax;
    if (jobsMax === 0) this.forgetDurations();
    this.trim();
  }

  trim(): void {
    this.log.dropBefore(this.log.end - this.#jobsMax);
  }

  noteDuration(offset: number, durationMs: number): void {
    this.#durations.set(offset, Math.min(durationMs, unknownDuration - 1));
  }

  forgetDurations(): void {
    this.#durations.clear();
  }

  /** Records a finished job, and drops the oldest beyond `share.history.jobs`. Call only while `isEnabled`. */
  add(offset: number, ending: JobEnding, deliveryCount: number, nowMs: number): void {
    const entry = this.log.append();
    const view = this.log.viewOf(entry);
    const at = this.log.positionOf(entry);
    view.setFloat64(at + field.offset, offset);
    view.setFloat64(at + field.endTime, Math.floor(nowMs));
    view.setUint32(at + field.duration, this.#durations.get(offset) ?? unknownDuration);
    view.setUint16(at + field.deliveryCount, deliveryCount);
    view.setUint8(at + field.ending, storedEndings.indexOf(ending));
    this.#durations.delete(offset);
    this.trim();
    this.log.rewind();
  }

  /** Up to `limit` of the most recently finished jobs, newest first. */
  latest(limit: number): FinishedJob[] {
    return Array.from({ length: Math.min(limit, this.log.size, this.#jobsMax) }, (_, back) => {
      const view = this.log.viewOf(this.log.end - 1 - back);
      const at = this.log.positionOf(this.log.end - 1 - back);
      const durationMs = view.getUint32(at + field.duration);
      return {
        offset: view.getFloat64(at + field.offset) as Offset,
        ending: storedEndings[view.getUint8(at + field.ending)] ?? "removed",
        deliveryCount: view.getUint16(at + field.deliveryCount),
        endTimeMs: view.getFloat64(at + field.endTime),
        durationMs: durationMs === unknownDuration ? undefined : durationMs,
      };
    });
  }
}
