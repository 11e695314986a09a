// Serves `describeJob` on the group's coordinator: combines its record of job outcomes with what the leaders know.

import type { InspectedJob, JobDescription, JobInspection, JobLookup, JobPosition, JobSummary } from "@varve/api";
import { type LedgerView, loadingJob, outcomesLoading, type QueueShard, unknownJob } from "@varve/coordinators";
import { topicByName } from "@varve/metadata";
import { ClusterError, failureOf, type Offset, parseHeldBackJob } from "@varve/model";
import type { QueueContext } from "../queue-context.ts";
import { unavailable } from "../routing/queue-router.ts";
import { inspectAtLeaders } from "./ask-leaders.ts";
import { findLostJobs } from "./reused-offsets.ts";

/** The arguments that all steps of one job lookup share. */
interface Search {
  readonly context: QueueContext;
  readonly shard: QueueShard;
  readonly groupId: string;
  readonly jobId: string;
  readonly signal: AbortSignal;
}

export async function describeJob(
  context: QueueContext,
  shard: QueueShard,
  { groupId, jobId, position, timestamp, leaderEpoch, checksTimestamp }: JobLookup,
  signal: AbortSignal,
): Promise<JobDescription> {
  const search = { context, shard, groupId, jobId, signal };
  await requireQueue(search, position);
  const { topics } = context.broker.metadata.image;
  let job = await findJob(search, position, timestamp);
  if (checksTimestamp && position !== undefined) {
    const lost = await findLostJobs(context, groupId, [{ position, timestamp, leaderEpoch }], signal);
    if (lost.size > 0) return unknownJob;
  }
  if (checksTimestamp && job.position !== undefined) {
    const { topicId, partition } = job.position.id;
    job = { ...job, leaderEpoch: topics.get(topicId)?.partitions.get(partition)?.leaderEpoch };
  }
  // Any log at the position of an unknown job is that of another job.
  if (job.state === "unknown") return job;
  const log = job.position && (await shard.ledger.read(groupId, (view) => view.logAt(job.position!)));
  return log === undefined ? job : { ...job, log };
}

async function findJob(search: Search, position: JobPosition | undefined, timestamp?: number): Promise<JobDescription> {
  const { shard, groupId, jobId } = search;
  const job = position === undefined ? unknownJob : await describeAt(search, position);
  if (jobId === "" && job.state === "deadLettered") {
    // The job's redriven copy may be among the unread records.
    const [outcome] = await inspectAtLeaders(
      search.context,
      { groupId, partitions: [{ id: position!.id, offset: undefined }], jobId, redrivenOffset: position!.offset },
      search.signal,
    );
    if (outcome?.kind === "failed" && outcome.failure.code === "UNSTABLE_OFFSET_COMMIT")
      throw new ClusterError(outcome.failure.code, outcome.failure.message);
    return describeAt(search, position!);
  }
  const isForgotten = job.state === "unknown" || job.state === "finished";
  if (jobId === "" || !(isForgotten || job.state === "deadLettered")) return job;
  if (position !== undefined && shard.topicIdsOf(groupId).length === 0) return job;
  const owner = await findOwner(search, position && timestamp !== undefined ? { position, timestamp } : undefined);
  return owner !== undefined && (isForgotten || owner.isRedriven) ? describeAt(search, owner.position) : job;
}

/**
 * Throws GROUP_ID_NOT_FOUND if the queue does not exist, or reads only other topics than that of
 * `position`. A queue that reads no topic yet passes, since it may still start on that topic.
 */
async function requireQueue({ context, shard, groupId }: Search, position: JobPosition | undefined): Promise<void> {
  const topic = position && context.broker.metadata.image.topics.get(position.id.topicId);
  const problem = await shard.ledger.read(groupId, (view) => {
    if (!view.hasQueue) return "does not exist";
    const isForeign = position && topic && !view.readsTopicOf(position) && shard.topicIdsOf(groupId).length > 0;
    return isForeign ? `does not read topic ${topic.name}` : undefined;
  });
  if (problem !== undefined)
    throw new ClusterError("GROUP_ID_NOT_FOUND", `queue ${groupId} ${problem}; check its name, or start a worker`);
}

async function describeAt(search: Search, position: JobPosition): Promise<JobDescription> {
  const { context, shard, groupId, jobId } = search;
  const read = async () => {
    const job = await shard.ledger.read(groupId, (view) => view.at(position, jobId));
    // The router would retry the load's own code until the client has timed out, and never learns the cause.
    if (job === loadingJob) throw unavailable(outcomesLoading(groupId));
    return job;
  };
  const isOpen = ({ state }: JobDescription) => state === "unfinished" || state === "unknown";
  const known = await read();
  const topic = context.broker.metadata.image.topics.get(position.id.topicId);
  if (!isOpen(known) || !topic?.partitions.has(position.id.partition)) return known;
  const [{ job, isRead }] = (await inspect(search, [known.position ?? position], { jobId: "" })) as [InspectedJob];
  // The leader has committed what it read, so the coordinator now has any outcome of the job that the leader knew.
  const latest = await read();
  if (!isOpen(latest)) return latest;
  // The job there has another id, so the log was truncated or the topic created again.
  if (job !== undefined && isRead && jobId !== "" && latest.state === "unknown") return latest;
  return job === undefined ? { ...latest, state: isRead ? "finished" : "unknown" } : withSummary(latest, job);
}

/**
 * Finds the latest job that has the wanted id and was not dropped as a duplicate. The queue may not have
 * read that job's record yet, so the leader of each partition is asked to search to the end of its log.
 */
async function findOwner(
  search: Search,
  sent: Parameters<LedgerView["owner"]>[1],
): Promise<ReturnType<LedgerView["owner"]>> {
  const { context, shard, groupId, jobId } = search;
  const { topics } = context.broker.metadata.image;
  const partitions = shard.topicIdsOf(groupId).flatMap((topicId) =>
    [...(topics.get(topicId)?.partitions.keys() ?? [])].map((partition) => ({
      id: { topicId, partition },
      offset: undefined,
    })),
  );
  if (partitions.length === 0) {
    const advice = "start a worker, or look the job up by its receipt";
    throw new ClusterError("GROUP_ID_NOT_FOUND", `queue ${groupId} has not read any topic yet; ${advice}`);
  }
  const unread = await findUnread(
    search,
    partitions,
    sent === undefined ? { jobId } : { jobId: "", redrivenId: jobId },
  );
  return shard.ledger.read(groupId, (view) => {
    const owner = view.owner(jobId, sent);
    const isUnfinished = owner !== undefined && view.at(owner.position, jobId).state === "unfinished";
    return unread === undefined || isUnfinished ? owner : { position: unread, isRedriven: false };
  });
}

/**
 * Makes the partitions' leaders read to the ends of their logs, and returns the position of the wanted job if it
 * is among the records that the queue could not read. A lookup by id does not wait for a job behind an open
 * transaction, since the caller may be inside that transaction.
 */
async function findUnread(
  search: Search,
  partitions: JobInspection["partitions"],
  wanted: Pick<JobInspection, "jobId" | "redrivenId">,
): Promise<JobPosition | undefined> {
  try {
    const found = await inspect(search, partitions, wanted);
    const at = found.findIndex(({ job }) => job !== undefined);
    return at < 0 ? undefined : { id: partitions[at]!.id, offset: found[at]!.job!.offset, topicName: "" };
  } catch (error) {
    const heldBack = wanted.jobId === "" ? undefined : parseHeldBackJob(failureOf(error).message);
    const topic = heldBack && topicByName(search.context.broker.metadata.image, heldBack.topic);
    if (heldBack === undefined || topic === undefined) throw error;
    // The job may be a duplicate of one that is before the transaction.
    if (!(await inspect(search, partitions, { jobId: "" })).every(({ isRead }) => isRead)) throw error;
    const id = { topicId: topic.topicId, partition: heldBack.partition };
    return { id, offset: heldBack.offset as Offset, topicName: "" };
  }
}

/**
 * Asks the partitions' leaders about a job, and throws the first failure.
 * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE if a leader is unavailable, or the leader's own error.
 */
async function inspect(
  { context, groupId, signal }: Search,
  partitions: JobInspection["partitions"],
  wanted: Pick<JobInspection, "jobId" | "redrivenId">,
): Promise<InspectedJob[]> {
  return (await inspectAtLeaders(context, { groupId, partitions, ...wanted }, signal)).map((outcome) => {
    if (outcome.kind === "ok") return outcome.value;
    const error = new ClusterError(outcome.failure.code, outcome.failure.message);
    throw error.retriable && error.code !== "UNSTABLE_OFFSET_COMMIT" ? unavailable(error) : error;
  });
}

function withSummary(job: JobDescription, summary: JobSummary): JobDescription {
  const { state, deliveryCount, dueTimeMs, expiryTimeMs, priority, awaitedPartition, cause = job.cause } = summary;
  return { ...job, state, deliveryCount, dueTimeMs, expiryTimeMs, priority, awaitedPartition, cause };
}
