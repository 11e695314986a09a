// Makes finished records jobs again, for a repair (docs/decisions/0075-repairs.md).

import type { JobChangeRequest, JobChangeResult } from "@varve/api";
import { type NewJob, queueFills } from "@varve/coordinators";
import { ClusterError, changedJobsMax } from "@varve/model";
import { type Clock, turn } from "@varve/runtime";
import type { LoadedQueue } from "../loaded/loaded-queue.ts";
import type { RecordRun } from "../records/record-run.ts";

const readsMax = 64;

/** Serves the action "reopen" of `changeJobs`. It reads first, and then changes all jobs in one step. */
export async function reopenJobs(
  queue: LoadedQueue,
  request: JobChangeRequest,
  clock: Clock,
): Promise<JobChangeResult[]> {
  const { offsets, scannedEnd = Number.POSITIVE_INFINITY } = request;
  const { jobs, source } = queue;
  // A nearly full queue takes one call's jobs at a time, so that a repair does not make it reject new ones.
  if (queue.capacity.fill >= queueFills.warns && jobs.counts.reopened > 0) return offsets.map(() => "unread");
  const [named, firsts] = [new Set<number>(offsets), new Set<number>(request.firstOffsets)];
  const keys = new Set<number>();
  const isWanted = ({ offset, keyHash }: RecordRun) => {
    if (named.has(offset) && keyHash !== 0) keys.add(keyHash);
    return named.has(offset) || (offset >= scannedEnd && keys.has(keyHash));
  };
  let found: NewJob[] = [];
  const neededFrom = (start: number) => offsets.find((offset) => offset >= start) ?? Math.max(start, scannedEnd);
  let next = neededFrom(0);
  for (let reads = 0; next < jobs.head.readOffset && reads < readsMax && found.length <= 2 * changedJobsMax; reads++) {
    await turn(clock);
    const read = await source.peek(next, isWanted);
    for (const job of read.jobs) found.push(job);
    next = neededFrom(read.nextOffset);
  }
  queue.advance();
  const unfinished = found.filter(({ offset }) => jobs.edits.isOpen(offset));
  found = found.filter(({ offset }) => offset >= queue.place.partition.history.logStart && !jobs.edits.isOpen(offset));
  if (found.some(({ offset }) => offset < jobs.skipped.knownFrom))
    throw new ClusterError("INVALID_RECORD_STATE", "the queue has forgotten which of these jobs have run; plan again");
  for (const { offset } of unfinished) jobs.edits.rejectLateAccept(offset);
  const reopened = new Set<number>();
  for (const job of found) {
    if (jobs.skipped.has(job.offset)) continue;
    jobs.edits.reopen(job, firsts.has(job.offset));
    reopened.add(job.offset);
  }
  queue.movedKeys.forget([...keys]);
  // If only the records from `scannedEnd` on are left, the caller must still repeat something.
  const end = next < jobs.head.readOffset ? Math.min(next, offsets.at(-1) ?? 0) : Number.POSITIVE_INFINITY;
  return offsets.map((offset) =>
    offset >= end ? "unread" : reopened.has(offset) ? "changed" : jobs.edits.isOpen(offset) ? "ready" : "finished",
  );
}
