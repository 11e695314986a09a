// Serves `inspectJobs` on a partition's leader: reads the log up to a job, and reports the job's state.

import type { InspectedJob, JobInspection, JobSummary, Outcome } from "@varve/api";
import { summaryOf, toJob } from "@varve/coordinators";
import { ClusterError, decodeUtf8, failureOf, type Offset, type PartitionId, queueHeaders } from "@varve/model";
import { turn } from "@varve/runtime";
import { type LedPartition, RecordChecks } from "../jobs/reused-offsets.ts";
import { SearchProgress } from "../jobs/search-progress.ts";
import { awaitStableJobs, type WantedRecords } from "../jobs/unstable-jobs.ts";
import type { LoadedQueue } from "../loaded/loaded-queue.ts";
import type { QueueRegistry } from "../loaded/queue-registry.ts";
import type { QueueContext } from "../queue-context.ts";
import { readCommittedRecords, readUnabortedRecords } from "../records/committed-records.ts";
import type { RecordRun } from "../records/record-run.ts";
import { outcomeOf } from "../routing/outcomes.ts";
import { confirmLeaderships } from "../routing/queue-router.ts";

/** How long one job lookup may spend turning unread records into jobs. */
const readMsMax = 2_000;
/** How long one job lookup may spend searching the part of the log that the queue has not turned into jobs yet. */
const searchMsMax = 5_000;
const progress = new SearchProgress();

export function inspectJobs(
  context: QueueContext,
  registry: QueueRegistry,
  inspection: JobInspection,
): Promise<Outcome<InspectedJob>[]> {
  const { groupId, partitions, jobId } = inspection;
  const wanted = wantedRecordsOf(inspection);
  let barrier: Promise<void> | undefined;
  const checks = new RecordChecks(context.broker);
  async function inspect({ id, offset, ...sent }: JobInspection["partitions"][number]): Promise<InspectedJob> {
    if (offset !== undefined && (sent.timestamp ?? sent.leaderEpoch) !== undefined) {
      const isOtherRecord = await checks.isOtherRecord(ledPartition(context, id), offset, sent);
      return { job: undefined, isRead: false, isOtherRecord };
    }
    // A deposed leader lacks the latest jobs, and must not report them as absent.
    if (offset === undefined || offset >= ledPartition(context, id).partition.log.logEnd) {
      barrier ??= confirmLeaderships(context, context.signal);
      await barrier;
    }
    if (wanted !== undefined) await awaitStableJobs(context, ledPartition(context, id), wanted);
    const led = ledPartition(context, id);
    if (offset !== undefined && offset >= led.leadership.lastStableOffset)
      return { job: await previewUnstable(context, led, offset), isRead: false };
    const found = await registry
      .use(groupId, id, undefined, (queue) => readUpTo(context, queue, offset))
      .catch((error) => (failureOf(error).code === "GROUP_ID_NOT_FOUND" ? 0 : Promise.reject(error)));
    if (typeof found !== "number") return found;
    if (offset === undefined && jobId === "") return { job: undefined, isRead: false };
    return { job: await search(context, id, offset ?? found, offset ?? jobId), isRead: false };
  }
  return Promise.all(partitions.map((partition) => outcomeOf(inspect(partition))));
}

/**
 * Makes the queue read its log through `offset`, so that a lookup can report the state of the job there.
 * It also reads the later records that may cancel that job. If `offset` is undefined, reads to the end of the log.
 * Gives up after `readMsMax`.
 * @returns the job's state, or the queue's read position if it did not get that far.
 */
async function readUpTo(
  { broker: { clock } }: QueueContext,
  queue: LoadedQueue,
  offset: Offset | undefined,
): Promise<InspectedJob | number> {
  const { jobs, place } = queue;
  const end = offset === undefined ? place.leadership.lastStableOffset : offset + 1;
  const deadlineMs = clock.monotonicMs() + readMsMax;
  while (jobs.head.readOffset < end && queue.canReadAhead && clock.monotonicMs() < deadlineMs) {
    queue.advance();
    await queue.scan({ isAhead: jobs.counts.jobs > jobs.counts.locked && queue.waiters.size === 0 });
    if (jobs.head.readOffset < end) await turn(clock);
  }
  const { backlogScanner } = queue.source;
  const mayBeCancelled = () => offset !== undefined && jobs.has(offset) && queue.mayHaveUnreadCancels;
  for (; mayBeCancelled() && clock.monotonicMs() < deadlineMs; await turn(clock)) {
    queue.advance();
    await (jobs.head.readOffset < backlogScanner.cancelEnd ? queue.scan({ isAhead: true }) : backlogScanner.step());
  }
  queue.advance();
  if (jobs.head.readOffset < end) return jobs.head.readOffset;
  const [job] = offset !== undefined && jobs.has(offset) ? jobs.peek(offset, 1, true, queue.movedKeys.awaitedBy) : [];
  return { job, isRead: true };
}

/**
 * Searches the unread records from the offset `start` for a job, and previews its state, ignoring
 * deduplication.
 * @param wanted an offset or a job id.
 * @throws {ClusterError} REQUEST_TIMED_OUT if the search takes too long. The caller's retry continues it.
 */
async function search(
  { broker, signal }: QueueContext,
  id: PartitionId,
  start: number,
  wanted: number | string,
): Promise<JobSummary | undefined> {
  const { clock, compression } = broker;
  const { partition, leadership } = ledPartition({ broker }, id);
  const isById = typeof wanted === "string";
  const isWanted = (run: RecordRun) => (isById ? idOf(run) === wanted : run.offset <= wanted && wanted < run.end);
  const end = Math.min(leadership.lastStableOffset, isById ? Number.POSITIVE_INFINITY : wanted + 1);
  const resumeAt = isById ? progress.resumeAt(leadership, wanted, start) : start;
  const deadlineMs = clock.monotonicMs() + searchMsMax;
  for (let next = Math.max(resumeAt, partition.history.logStart); next < end; await turn(clock)) {
    signal.throwIfAborted();
    if (clock.monotonicMs() >= deadlineMs) {
      if (isById) progress.ruleOut(leadership, wanted, start, next);
      const backlog = `${partition.topicName}-${id.partition} has ${end - next} unread records left to search`;
      throw new ClusterError("REQUEST_TIMED_OUT", `${backlog}; a lookup by receipt or position needs no search`);
    }
    const { runs, nextOffset } = await readCommittedRecords(partition, leadership, next, compression, clock);
    const run = runs.find(isWanted);
    if (run !== undefined) return previewOf(run, isById ? run.offset : wanted, clock.wallMs());
    next = Math.max(nextOffset, partition.history.logStart);
  }
  return undefined;
}

/** Previews a job that the queue cannot read yet: one in or behind an open transaction, or one that is not replicated. */
async function previewUnstable(
  { broker: { clock, compression } }: QueueContext,
  { partition, leadership }: LedPartition,
  offset: Offset,
): Promise<JobSummary | undefined> {
  if (offset >= partition.log.logEnd) return undefined;
  const end = leadership.highWatermark;
  const read =
    offset < end ? await readUnabortedRecords(partition, leadership, offset, end, compression, clock) : undefined;
  const run = read?.runs.find((run) => run.offset <= offset && offset < run.end);
  if (run !== undefined) return previewOf(run, offset, clock.wallMs());
  return summaryOf({ offset, state: "ready", deliveryCount: 0, dueMs: 0, priority: 0, expiresMs: 0 });
}

/**
 * Returns the state that the job at `offset` would have if the queue read its record now, ignoring deduplication.
 * `run` describes the consecutive records that include it.
 */
function previewOf(run: RecordRun, offset: number, nowMs: number): JobSummary {
  const job = toJob(run, Number.POSITIVE_INFINITY, nowMs);
  const { cause, isDelayed, priority = 0, expiresMs = 0 } = job;
  const state = cause !== undefined ? "dead" : isDelayed ? "delayed" : "ready";
  return summaryOf({ ...job, offset, state, deliveryCount: 0, priority, expiresMs });
}

/** Describes the unread records that could change a lookup's result: the job itself, or its resent dead letter. */
function wantedRecordsOf({ groupId, jobId, redrivenId, redrivenOffset }: JobInspection): WantedRecords | undefined {
  if (jobId !== "") return { subject: `id ${jobId}`, matches: (run) => idOf(run) === jobId };
  if ((redrivenId ?? redrivenOffset) === undefined) return undefined;
  const isSameJob = (run: RecordRun) =>
    redrivenId === undefined
      ? headerOf(run, queueHeaders.origin)?.split(/\D/).at(-1) === String(redrivenOffset)
      : idOf(run) === redrivenId;
  return {
    subject: JSON.stringify([groupId, redrivenId ?? redrivenOffset]),
    matches: (run) => headerOf(run, queueHeaders.onlyGroup) === groupId && isSameJob(run),
  };
}

function ledPartition({ broker }: Pick<QueueContext, "broker">, id: PartitionId) {
  const led = broker.partitions.led(id, undefined);
  if (led.kind === "failed") throw new ClusterError(led.failure.code, led.failure.message);
  return led;
}

function idOf(run: RecordRun): string | undefined {
  return headerOf(run, queueHeaders.jobId);
}

function headerOf({ rules }: RecordRun, name: string): string | undefined {
  const value = rules.findLast(({ key }) => key === name)?.value;
  return value ? decodeUtf8(value) : undefined;
}
