// Finds, cancels, retries and discards one job, whether it is unfinished or a dead letter.

import type { JobChangeRequest, JobChangeResult, JobState } from "@varve/api";
import { ClusterError, ignoring, type Offset, originKey } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { ignoreMissingGroup } from "../../log/group-admin/queries.ts";
import { idOf } from "../../log/job-records/job-fields.ts";
import { type DeadLetterOptions, type DeadLetterOwner, findOwner } from "../dead-letters/dead-letter-owner.ts";
import { originPositionOf, unsettledPartitions } from "../dead-letters/dead-letters.ts";
import { lettersNear } from "../dead-letters/letter-search.ts";
import { discard, redrive } from "../dead-letters/redrive.ts";
import { type PeekedJob, peekedLetter, unfinishedJobs } from "../listing/peek.ts";
import { describeQueue, partitionsIn } from "../queue-state/describe.ts";
import { type JobPosition, printPosition } from "../queue-state/job-position.ts";
import { callQueueLeader } from "../queue-state/leader-call.ts";
import { isTopicGone } from "./job-status.ts";

/**
 * Identifies the job that a cancel, retry or discard acts on, in one of two ways:
 * - By topic, partition and offset. `foundInEpoch` is the leader epoch in which the job was seen
 *   there.
 * - By `jobId`, which finds only dead-lettered jobs. If several have that id, `origin` selects one by
 *   its original position. Otherwise the newest is used.
 */
export type JobTarget =
  | (JobPosition & { readonly foundInEpoch?: number | undefined })
  | { readonly jobId: string; readonly origin?: JobPosition | undefined };

export interface CancelOptions extends DeadLetterOptions {
  /**
   * Also cancels a running job, whose `job.signal` then aborts. Jobs that wait behind it for the same
   * key start only once its handler has stopped.
   */
  readonly force?: boolean | undefined;
}

export interface RetryJobOptions extends DeadLetterOptions {
  /** Only ends a delay or a backoff, and leaves a job that has been dead-lettered meanwhile. */
  readonly onlyDelayed?: boolean | undefined;
  /** Makes a dead-lettered job with steps run all of them again. By default it continues at the failed step. */
  readonly restart?: boolean | undefined;
}

/** What a job's `cancel`, `retry` or `discard` did. "promoted" means that a delayed job is now due. */
export type JobChange =
  | { readonly changed: true; readonly outcome: "cancelled" | "promoted" | "redriven" | "discarded" }
  /**
   * The call changed nothing, because the job is in the state `outcome`. "unknown" means that the queue
   * has no such job.
   */
  | { readonly changed: false; readonly outcome: JobState | "dead-lettered" | "finished" | "unknown" };

/**
 * Reads an unfinished job's record, or else its dead letter. Undefined if the job is finished and has
 * no dead letter that could still be requeued.
 */
export async function findJob(
  context: ClientContext,
  groupId: string,
  target: JobTarget,
  options: DeadLetterOptions = {},
): Promise<PeekedJob | undefined> {
  const job = await findUnfinished(context, groupId, target, options.signal);
  if (job !== undefined) return job;
  const letter = (await findLetters(context, groupId, target, options))?.newest;
  return letter && peekedLetter(letter);
}

/**
 * Finds a job's dead letter, unless it has been requeued or discarded. Undefined if there is none, the
 * dead-letter topic is missing, or the caller may not read it.
 */
export async function findLetter(
  context: ClientContext,
  groupId: string,
  target: JobTarget,
  signal: AbortSignal | undefined,
): Promise<PeekedJob | undefined> {
  const found = await findLetters(context, groupId, target, { signal })
    .catch(ifDenied)
    .catch(ignoreMissingGroup)
    .catch(ifNoLetters);
  return found && peekedLetter(found.newest);
}

/** Cancels an unfinished job. The job is not written to the dead-letter topic. */
export async function cancelJob(
  context: ClientContext,
  groupId: string,
  target: JobTarget,
  options: CancelOptions = {},
): Promise<JobChange> {
  const outcome = await change(context, groupId, target, options.force === true ? "abort" : "cancel", options.signal);
  if (outcome === "changed") return { changed: true, outcome: "cancelled" };
  const isDeadLetter = outcome === "finished" && (await findLetters(context, groupId, target, options).catch(ifDenied));
  return { changed: false, outcome: isDeadLetter ? "dead-lettered" : outcome };
}

/**
 * Makes a job due now if it is delayed or in retry backoff. A dead-lettered job is put back into its
 * queue.
 */
export async function retryJob(
  context: ClientContext,
  groupId: string,
  target: JobTarget,
  options: RetryJobOptions = {},
): Promise<JobChange> {
  const { signal, onlyDelayed, restart } = options;
  const outcome = await change(context, groupId, target, "promote", signal);
  if (outcome === "changed") return { changed: true, outcome: "promoted" };
  const found = outcome === "finished" ? await findLetters(context, groupId, target, options) : undefined;
  if (found === undefined || onlyDelayed) return { changed: false, outcome: found ? "dead-lettered" : outcome };
  // Discarded first, so that no interruption leaves a copy for a later redrive.
  if (found.copies.length > 0) await discard(context, found.owner, { letters: found.copies, signal });
  const { redriven } = await redrive(context, found.owner, { letters: [found.newest], restart, signal });
  return redriven > 0 ? { changed: true, outcome: "redriven" } : { changed: false, outcome };
}

/** Marks a job's dead letter as handled, without running the job again. */
export async function discardJob(
  context: ClientContext,
  groupId: string,
  target: JobTarget,
  options: DeadLetterOptions = {},
): Promise<JobChange> {
  const { signal } = options;
  const found = await findLetters(context, groupId, target, options);
  if (found === undefined)
    return { changed: false, outcome: (await findUnfinished(context, groupId, target, signal))?.state ?? "finished" };
  const { discarded } = await discard(context, found.owner, { letters: [found.newest, ...found.copies], signal });
  return discarded > 0 ? { changed: true, outcome: "discarded" } : { changed: false, outcome: "finished" };
}

async function findUnfinished(
  context: ClientContext,
  groupId: string,
  target: JobTarget,
  signal: AbortSignal | undefined,
): Promise<PeekedJob | undefined> {
  if (!("offset" in target) || !(await isInQueue(context, groupId, target, signal))) return undefined;
  const query = { groupId, fromOffset: target.offset as Offset, limit: 1, states: [] };
  for await (const job of unfinishedJobs(context, target, query, signal))
    return job.record.offset === target.offset ? job : undefined;
}

/**
 * Whether `groupId` is a queue that reads the job's partition. False if no queue has that id, as for a
 * consumer group.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION if the queue exists but does not read the partition.
 */
async function isInQueue(
  context: ClientContext,
  groupId: string,
  { topic, partition }: JobPosition,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const queue = await describeQueue(context, groupId, signal).catch(ignoreMissingGroup);
  return queue !== undefined && partitionsIn(queue, { topics: [topic], partitions: [partition] }).length > 0;
}

async function change(
  context: ClientContext,
  groupId: string,
  target: JobTarget,
  action: JobChangeRequest["action"],
  signal: AbortSignal | undefined,
): Promise<Exclude<JobChangeResult, "absent" | "unread">> {
  if (!("offset" in target) || !(await isInQueue(context, groupId, target, signal))) return "finished";
  const job = `job ${printPosition(target)} of queue ${groupId}`;
  const offsets = [target.offset as Offset];
  return withDeadline(context.ports.clock, context.requestTimeoutMs, `reaching ${job}`, signal, async (within) => {
    for (;;) {
      const [result] = await callQueueLeader(context, target, `changing ${job}`, within, (queues, id, each) =>
        queues.changeJobs({ groupId, id, offsets, action, leaderEpoch: target.foundInEpoch }, each),
      );
      if (result === "absent") throw new ClusterError("OFFSET_OUT_OF_RANGE", `there is no ${job} yet`);
      if (result !== "unread") return result!;
    }
  });
}

interface FoundLetters {
  readonly owner: DeadLetterOwner;
  readonly newest: ConsumerRecord;
  /** Duplicates of the job's dead letter, which a leader failover may have written. */
  readonly copies: readonly ConsumerRecord[];
}

async function findLetters(
  context: ClientContext,
  groupId: string,
  target: JobTarget,
  options: DeadLetterOptions,
): Promise<FoundLetters | undefined> {
  const owner = await findOwner(context, groupId, options).catch(ignoring("INVALID_CONFIG"));
  if (owner === undefined) return undefined;
  const originOf = (letter: ConsumerRecord) => {
    const origin = originPositionOf(letter);
    return origin && printPosition(origin);
  };
  const [jobId, origin] = "offset" in target ? [undefined, target] : [target.jobId, target.origin];
  let letters: ConsumerRecord[] = [];
  const parts = await unsettledPartitions(context, owner, options.signal);
  const key = origin === undefined ? jobId! : originKey(origin);
  for await (const letter of lettersNear(context, groupId, parts, [key], options.signal)) {
    if (origin !== undefined && originOf(letter) !== printPosition(origin)) continue;
    if (jobId !== undefined && idOf(letter) !== jobId) continue;
    // An id may have been used again.
    const [newest] = letters;
    if (newest === undefined || originOf(newest) === originOf(letter)) letters.push(letter);
    else if (letter.timestamp >= newest.timestamp) letters = [letter];
  }
  return letters.length === 0 ? undefined : { owner, newest: letters[0]!, copies: letters.slice(1) };
}

/**
 * A `catch` handler for a search of a queue's dead letters. It returns undefined if the dead-letter
 * topic is gone, or if `<queue id>.redrive`, the consumer group that tracks handled dead letters,
 * would have too long an id. Other errors are rethrown.
 */
function ifNoLetters(error: unknown): undefined {
  const isAbsent = error instanceof ClusterError && (isTopicGone(error) || error.code === "INVALID_GROUP_ID");
  if (!isAbsent) throw error;
}

function ifDenied(error: unknown): undefined {
  if (!(error instanceof ClusterError && error.code.endsWith("_AUTHORIZATION_FAILED"))) throw error;
}
