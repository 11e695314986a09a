// Serves `inspectJobs` on a partition's leader: reads ahead to a job, and tells where it stands.

import type { InspectedJob, JobInspection, JobSummary, Outcome } from "@varve/api";
import { summaryOf, toJob } from "@varve/coordinators";
import { ClusterError, failureOf, type Offset, type PartitionId, queueHeaders } from "@varve/model";
import { turn } from "@varve/runtime";
import { readCommittedRecords } from "../queues/committed-records.ts";
import type { JobRecord } from "../queues/job-record.ts";
import type { LoadedQueue } from "../queues/loaded-queue.ts";
import { outcomeOf } from "../queues/outcomes.ts";
import type { QueueContext } from "../queues/queue-context.ts";
import type { QueueRegistry } from "../queues/queue-registry.ts";

/** How long one call reads ahead, and then how long it searches. */
const readMsMax = 2_000;
const searchMsMax = 5_000;
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function inspectJobs(
  context: QueueContext,
  registry: QueueRegistry,
  { groupId, partitions, jobId }: JobInspection,
): Promise<Outcome<InspectedJob>[]> {
  async function inspect({ id, offset }: JobInspection["partitions"][number]): Promise<InspectedJob> {
    const { partition, leadership } = ledPartition(context, id);
    // A record in or behind an open transaction, or one that is not replicated yet, cannot be read.
    if (offset !== undefined && offset >= leadership.lastStableOffset) {
      const job = { offset, state: "ready", deliveryCount: 0, dueMs: 0, priority: 0, expiresMs: 0 } as const;
      return { job: offset < partition.log.logEnd ? summaryOf(job) : undefined, isRead: false };
    }
    const found = await registry
      .use(groupId, id, undefined, (queue) => readUpTo(context, queue, offset))
      .catch((error) => (failureOf(error).code === "GROUP_ID_NOT_FOUND" ? 0 : Promise.reject(error)));
    if (typeof found !== "number") return found;
    if (offset === undefined && jobId === "") return { job: undefined, isRead: false };
    const isWanted = (record: JobRecord) => (offset === undefined ? idOf(record) === jobId : record.offset === offset);
    return { job: await search(context, id, offset ?? found, offset, isWanted), isRead: false };
  }
  return Promise.all(partitions.map((partition) => outcomeOf(inspect(partition))));
}

/** @returns the read position if it is still short of the job, or of the end without an `offset`. */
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
  queue.advance();
  if (jobs.head.readOffset < end) return jobs.head.readOffset;
  return { job: offset !== undefined && jobs.has(offset) ? jobs.peek(offset, 1)[0] : undefined, isRead: true };
}

/**
 * What the first wanted record from `start` to `last` will become, unless it is a duplicate.
 * @throws {ClusterError} POLICY_VIOLATION if the search takes too long.
 */
async function search(
  { broker, signal }: QueueContext,
  id: PartitionId,
  start: number,
  last: number | undefined,
  isWanted: (record: JobRecord) => boolean,
): Promise<JobSummary | undefined> {
  const { clock, compression } = broker;
  const { partition, leadership } = ledPartition({ broker }, id);
  const end = Math.min(leadership.lastStableOffset, (last ?? Number.POSITIVE_INFINITY) + 1);
  const deadlineMs = clock.monotonicMs() + searchMsMax;
  for (let next = Math.max(start, partition.log.logStart); next < end; await turn(clock)) {
    signal.throwIfAborted();
    if (clock.monotonicMs() >= deadlineMs) {
      const backlog = `${partition.topicName}-${id.partition} has too many unread records to search for a job id`;
      throw new ClusterError("POLICY_VIOLATION", `${backlog}; look the job up by its receipt or position`);
    }
    const { records, nextOffset } = await readCommittedRecords(partition, leadership, next, compression, clock);
    const record = records.find(isWanted);
    if (record !== undefined) {
      const job = toJob(record, Number.POSITIVE_INFINITY, clock.wallMs());
      const { cause, isDelayed, priority = 0, expiresMs = 0 } = job;
      const state = cause !== undefined ? "dead" : isDelayed ? "delayed" : "ready";
      return summaryOf({ ...job, state, deliveryCount: 0, priority, expiresMs });
    }
    next = Math.max(nextOffset, partition.log.logStart);
  }
  return undefined;
}

function ledPartition({ broker }: Pick<QueueContext, "broker">, id: PartitionId) {
  const led = broker.partitions.led(id, undefined);
  if (led.kind === "failed") throw new ClusterError(led.failure.code, led.failure.message);
  return led;
}

function idOf({ headers }: JobRecord): string | undefined {
  const value = headers.findLast(({ key }) => key === queueHeaders.jobId)?.value;
  return value ? decoder.decode(value) : undefined;
}
