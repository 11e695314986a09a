// Separates the records that cancel a job from those that are jobs. A transaction cancels a job with such a record.

import { isStepRecord, queueHeaders } from "@varve/model";
import type { RecordHeader } from "@varve/record";
import type { RecordRun } from "./record-run.ts";

/** A record that names a job by its id: a cancel or an event. */
export interface JobMention {
  readonly offset: number;
  readonly jobId: Uint8Array;
}

export interface SeparatedRead {
  readonly runs: readonly RecordRun[];
  readonly cancels: readonly JobMention[];
  readonly nextOffset: number;
}

export function isCancel({ rules }: { readonly rules: readonly RecordHeader[] }): boolean {
  return rules.length > 0 && rules.some(({ key }) => key === queueHeaders.cancel);
}

/** Whether a record is meant as a job. Cancels, steps and events are not. */
export function isJob(record: { readonly rules: readonly RecordHeader[] }): boolean {
  return record.rules.length === 0 || !(isCancel(record) || isStepRecord(record.rules));
}

/**
 * Picks the jobs and the cancel records of a log read. It stops before a job that reuses an id which was
 * cancelled earlier in this read: until that cancel is stored, the job would be mistaken for a duplicate.
 */
export function separateCancels(read: Omit<SeparatedRead, "cancels">): SeparatedRead {
  const runs: RecordRun[] = [];
  const cancels: JobMention[] = [];
  const cancelledIds = new Set<string>();
  for (const run of read.runs) {
    if (isCancel(run)) {
      const jobId = headerOf(run, queueHeaders.cancel);
      cancels.push({ offset: run.offset, jobId });
      cancelledIds.add(jobId.join());
    } else if (cancels.length > 0 && cancelledIds.has(headerOf(run, queueHeaders.jobId).join()))
      return { runs, cancels, nextOffset: run.offset };
    else if (isJob(run)) runs.push(run);
  }
  return { runs, cancels, nextOffset: read.nextOffset };
}

/** Copies the value of a record's queue header. The result is empty if the record lacks the header. */
export function headerOf({ rules }: Pick<RecordRun, "rules">, name: string): Uint8Array {
  return new Uint8Array(rules.findLast(({ key }) => key === name)?.value ?? []);
}
