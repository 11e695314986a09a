// Lists, cancels, promotes and purges the jobs of a loaded queue partition, in bounded steps.

import type {
  JobChangeRequest,
  JobChangeResult,
  JobPage,
  JobQuery,
  JobSummary,
  PurgeProgress,
  PurgeRequest,
} from "@varve/api";
import { type NewJob, summaryOf } from "@varve/coordinators";
import { ClusterError, changedJobsMax, type Offset } from "@varve/model";
import { type Clock, turn } from "@varve/runtime";
import { isFromLaterPromotion } from "../jobs/reused-offsets.ts";
import { peekJobsMax } from "../limits.ts";
import type { LoadedQueue } from "../loaded/loaded-queue.ts";
import { reopenJobs } from "./reopen-jobs.ts";

/**
 * Bounds the work of one call that lists or purges jobs. A step is one log read or, for a list, one
 * batch of jobs taken from memory. After this many steps the call responds with what it has.
 */
const stepsMax = 256;
const listStepJobs = 4_096;
/**
 * The largest backlog of unread records that a purge of ready and delayed jobs reads in order to count
 * the jobs exactly. A larger backlog is skipped without reading, and every offset counts as a job, even
 * a transaction marker.
 */
const purgeReadJobsMax = 100_000;
/** How many jobs a purge removes before it responds, which bounds the request's duration and its state write. */
const purgedJobsMax = 500_000;

/**
 * Lists one page of a queue partition's jobs in offset order, including records that the queue has not
 * read yet.
 * @throws {ClusterError} if the log cannot be read, or the queue is unloaded.
 */
export async function listJobs(
  queue: LoadedQueue,
  { fromOffset, limit, states, readsAhead, skipsHeld, finished, skipped }: JobQuery,
  clock: Clock,
): Promise<JobPage> {
  const { jobs, source, place } = queue;
  const wanted = Math.max(0, Math.min(limit, peekJobsMax));
  if (finished) return { jobs: [], nextOffset: undefined, finished: jobs.finished(wanted) };
  if (skipped) {
    const offsets = jobs.skipped.list(fromOffset, jobs.head.readOffset, wanted + 1) as Offset[];
    const knownFrom = Math.min(jobs.skipped.knownFrom, jobs.head.readOffset) as Offset;
    return { jobs: [], nextOffset: offsets[wanted], skipped: { knownFrom, offsets: offsets.slice(0, wanted) } };
  }
  const isListed = ({ state, offset }: JobSummary) =>
    (states.length === 0 || states.includes(state)) && !(skipsHeld && jobs.owners.isHeld(offset));
  const listsUnread = states.length === 0 || states.some((state) => state !== "locked" && state !== "blocked");
  const end = () => (listsUnread ? place.leadership.lastStableOffset : jobs.head.readOffset);
  const found: JobSummary[] = [];
  const aheadEnd = readsAhead ? place.leadership.lastStableOffset : 0;
  let next: number = fromOffset;
  for (let step = 0; step < stepsMax && found.length < wanted && next < end(); step += 1) {
    if (step > 0) await turn(clock);
    queue.advance();
    if (jobs.head.readOffset < aheadEnd && queue.canReadAhead) await queue.scan({ isAhead: true });
    else if (next < jobs.head.readOffset) {
      const [limit, needsDelayed] = states.length === 0 ? [wanted, true] : [listStepJobs, states.includes("delayed")];
      const tracked = jobs.peek(next, limit, needsDelayed, queue.movedKeys.awaitedBy);
      found.push(...tracked.filter(isListed));
      next = tracked.length === 0 ? jobs.head.readOffset : tracked.at(-1)!.offset + 1;
    } else {
      const unread = await source.peek(next);
      const summaries = unread.jobs.flatMap((job) => summaryOfUnread(job, clock.wallMs()));
      found.push(...summaries.filter(isListed).slice(0, wanted + 1));
      next = unread.nextOffset;
    }
  }
  const nextOffset = found[wanted]?.offset ?? (next < end() ? (next as Offset) : undefined);
  return { jobs: found.slice(0, wanted), nextOffset };
}

function summaryOfUnread({ isDelayed, cause, priority = 0, expiresMs = 0, ...job }: NewJob, nowMs: number) {
  const state = cause !== undefined ? "dead" : isDelayed ? "delayed" : "ready";
  return expiresMs > 0 && expiresMs <= nowMs ? [] : summaryOf({ ...job, state, deliveryCount: 0, priority, expiresMs });
}

/**
 * Cancels or reopens the jobs at the given offsets, or makes delayed ones due now, and returns one result per
 * offset. The caller must then store the queue's state.
 * @throws {ClusterError} INVALID_REQUEST for too many offsets, or the errors of
 *   `LoadedQueue.readAhead`. INVALID_RECORD_STATE if the offsets now hold other records, because the
 *   topic was restored from a backup or failed over to a mirror.
 */
export async function changeJobs(
  queue: LoadedQueue,
  request: JobChangeRequest,
  clock: Clock,
): Promise<JobChangeResult[]> {
  const { offsets, action, leaderEpoch } = request;
  if (offsets.length > changedJobsMax)
    throw new ClusterError("INVALID_REQUEST", `a request may change at most ${changedJobsMax} jobs`);
  const { jobs, place } = queue;
  if (offsets.some((offset) => isFromLaterPromotion(place, offset, leaderEpoch)))
    throw new ClusterError("INVALID_RECORD_STATE", "the topic was promoted or restored during the call; repeat it");
  if (action === "reopen") return reopenJobs(queue, request, clock);
  const end = place.leadership.lastStableOffset;
  await queue.readAhead(
    offsets.reduce((last: number, offset) => (offset < end ? Math.max(last, offset + 1) : last), 0),
  );
  const { wallMs } = queue.advance();
  return offsets.map((offset) => {
    if (offset < jobs.head.readOffset) return jobs.edits.change(offset, action, wallMs);
    return offset < end ? "unread" : "absent";
  });
}

/**
 * Removes the jobs in the given states, with a bounded number of reads. If the result has `more`, call
 * again.
 * @throws {ClusterError} INVALID_REQUEST without any state, or the errors of `LoadedQueue.readAhead`.
 */
export async function purgeJobs(queue: LoadedQueue, request: PurgeRequest, clock: Clock): Promise<PurgeProgress> {
  const { states } = request;
  if (states.length === 0 || (states.length > 1 && states.includes("reopened")))
    throw new ClusterError("INVALID_REQUEST", 'a purge needs at least one state, or only "reopened"');
  const { jobs, place } = queue;
  const { lastStableOffset, leaderEpoch } = place.leadership;
  const beforeOffset = Math.min(request.beforeOffset ?? lastStableOffset, lastStableOffset) as Offset;
  const unreadStates = (["ready", "delayed"] as const).filter((state) => states.includes(state)).length;
  let purged = 0;
  let next = 0;
  for (let reads = 0; ; await turn(clock)) {
    queue.advance();
    const step = jobs.edits.purge(states, next, beforeOffset);
    purged += step.purged;
    next = step.next;
    const { readOffset } = jobs.head;
    if (purged >= purgedJobsMax) return { purged, beforeOffset, more: true };
    if (next < Math.min(readOffset, beforeOffset)) continue;
    if (readOffset >= beforeOffset || unreadStates === 0) return { purged, beforeOffset, more: false };
    if (unreadStates === 2 && beforeOffset - readOffset > purgeReadJobsMax) {
      jobs.skipped.set(readOffset, beforeOffset, true);
      jobs.append([], beforeOffset, leaderEpoch);
      jobs.edits.countPurged(beforeOffset - readOffset);
      return { purged: purged + beforeOffset - readOffset, beforeOffset, more: false };
    }
    if (reads === stepsMax) return { purged, beforeOffset, more: true };
    reads += 1;
    await queue.readAhead(readOffset + 1);
  }
}
