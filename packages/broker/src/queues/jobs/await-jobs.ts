// Serves `awaitJobs` on the group's coordinator: holds the request until one of its jobs has changed.

import type { AwaitedJob, AwaitJobsRequest, AwaitJobsResponse, JobPosition, JobUpdate } from "@varve/api";
import { type LedgerView, loadingJob, type QueueShard, unknownJob } from "@varve/coordinators";
import { awaitJobsMsMax, failureOf, partitionKey, type TopicId } from "@varve/model";
import { awaitCurrentMetadata } from "../../metadata/read-barrier.ts";
import type { QueueContext } from "../queue-context.ts";
import { inspectAtLeaders } from "./ask-leaders.ts";
import { findLostJobs } from "./reused-offsets.ts";

interface Check {
  readonly updates: JobUpdate[];
  /** For each partition, the highest awaited job whose record the queue has not read yet. */
  readonly unread: Map<string, JobPosition>;
  readonly isUnstarted: boolean;
}

const responseBytesMax = 2_097_152;
/**
 * How long to wait before asking a leader to read an awaited job's record. A worker usually causes that
 * read sooner, but a duplicate or expired job must be reported even if no worker is running.
 */
const readAheadAfterMs = 100;

export async function awaitJobs(
  context: QueueContext,
  shard: QueueShard,
  { groupId, jobs, maxWaitMs, untilRead = false }: AwaitJobsRequest,
  signal: AbortSignal,
): Promise<AwaitJobsResponse> {
  const { clock, metadata, nodeId } = context.broker;
  /**
   * By partition, an offset that was found to lie beyond the end of the log. No job exists from there on,
   * so the request reports such jobs as unknown instead of waiting for them.
   */
  const absent = new Map<string, number>();
  let news = Promise.withResolvers<void>();
  let hasUnread = true;
  let isOver = maxWaitMs <= 0 || jobs.length === 0;
  const wake = () => news.resolve();
  const readAhead = async () => {
    const partitions = [...(await read()).unread.values()];
    const exists = ({ id }: JobPosition) => metadata.image.topics.get(id.topicId)?.partitions.has(id.partition);
    // A partition that this broker does not know may be new.
    const isCurrent = partitions.every(exists) || (await awaitCurrentMetadata(context.broker, signal)) === undefined;
    const outcomes = await inspectAtLeaders(context, { groupId, partitions, jobId: "" }, signal);
    for (const [at, outcome] of outcomes.entries()) {
      const position = partitions[at]!;
      const isAbsent =
        outcome.kind === "ok" ? !outcome.value.isRead && !outcome.value.job : isCurrent && !exists(position);
      if (isAbsent) absent.set(partitionKey(position.id), exists(position) ? position.offset : 0);
    }
    wake();
  };
  /** The topics that the queue has been seen to read during this request. */
  const started = new Set<TopicId>();
  const isRemoved = (view: LedgerView, position: JobPosition) => {
    const { topicId } = position.id;
    if (!view.readsTopicOf(position)) return started.has(topicId) && metadata.image.topics.has(topicId);
    started.add(topicId);
    return false;
  };
  const read = () => shard.ledger.read(groupId, (view) => check(view, jobs, untilRead, absent, isRemoved));
  /**
   * Reports awaited jobs as "unknown" if a log truncation has lost them and other records now have
   * their offsets. It checks the jobs in `updates`, and returns the corrected list. If `updates` is
   * empty, it checks all awaited jobs, or the client could wait forever on an unrelated record.
   */
  const withLostJobs = async (updates: JobUpdate[]): Promise<JobUpdate[]> => {
    const checked = updates.length > 0 ? updates.map(({ index }) => jobs[index]!) : jobs;
    const lost = await findLostJobs(context, groupId, checked, signal);
    if (lost.size === 0) return updates;
    const unknown = jobs.flatMap((job, index) => (lost.has(job) ? { index, job: unknownJob } : []));
    return [...updates.filter(({ index }) => !lost.has(jobs[index]!)), ...unknown];
  };
  const timers = [
    clock.setTimer(Math.min(maxWaitMs, awaitJobsMsMax), () => {
      isOver = true;
      wake();
    }),
    clock.setTimer(untilRead ? 0 : readAheadAfterMs, () => {
      if (hasUnread) readAhead().catch((error) => signal.aborted || failureOf(error));
    }),
  ];
  const positions = jobs.map(({ position }) => position);
  const stopWatching = shard.ledger.watch(groupId, positions, wake);
  signal.addEventListener("abort", wake);
  try {
    for (;;) {
      signal.throwIfAborted();
      news = Promise.withResolvers();
      const { updates, unread, isUnstarted } = await read();
      if (updates.length > 0 || isOver)
        return { coordinatorId: nodeId, updates: await withLostJobs(updates), isUnstarted };
      hasUnread = unread.size > 0;
      await news.promise;
    }
  } finally {
    for (const timer of timers) timer.cancel();
    stopWatching();
    signal.removeEventListener("abort", wake);
  }
}

function check(
  view: LedgerView,
  jobs: readonly AwaitedJob[],
  untilRead: boolean,
  absent: ReadonlyMap<string, number>,
  isRemoved: (view: LedgerView, position: JobPosition) => boolean,
): Check {
  const isUnstarted = jobs.some(({ position }) => !view.readsTopicOf(position));
  const result: Check = { updates: [], unread: new Map(), isUnstarted };
  let bytes = 0;
  for (const [index, { position, jobId, seenProgressMs = Number.POSITIVE_INFINITY }] of jobs.entries()) {
    const admission = untilRead ? view.admissionAt(position) : undefined;
    if (admission !== undefined) {
      result.updates.push({ index, job: { ...unknownJob, admission } });
      continue;
    }
    const job = view.at(position, jobId);
    if (isRemoved(view, position)) {
      result.updates.push({ index, job: { ...job, state: "removed" } });
      continue;
    }
    if (job === loadingJob) continue;
    // The caller must wait for a redriven job at its new position.
    const hasMoved = job.position?.offset !== position.offset;
    if (job.state === "unfinished" && job.progressTimeMs <= seenProgressMs && !hasMoved) continue;
    if (job.state === "deduplicated" && job.original === undefined && view.awaitsOriginal(position)) continue;
    const name = partitionKey(position.id);
    const isPending =
      job.state === "unknown" &&
      view.readState(position) !== "read" &&
      position.offset < (absent.get(name) ?? Number.POSITIVE_INFINITY);
    if (isPending) {
      if (position.offset >= (result.unread.get(name)?.offset ?? 0)) result.unread.set(name, position);
      continue;
    }
    result.updates.push({ index, job });
    bytes += job.progress.length + job.cause.length + (job.result?.bytes.length ?? 0);
    if (bytes >= responseBytesMax) break;
  }
  return result;
}
