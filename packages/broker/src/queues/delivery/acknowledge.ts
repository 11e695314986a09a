// Handles Acknowledge: applies each action, and responds once its partition's state is durable.

import type { Acknowledgement, AcknowledgeRequest, Outcome } from "@varve/api";
import type { Instant } from "@varve/coordinators";
import { epochBefore } from "@varve/log";
import { acknowledgementsMax, ClusterError, type Failure, failureOf, jobLockMsMax, partitionKey } from "@varve/model";
import { acknowledgedOffsetsMax } from "../limits.ts";
import type { LoadedQueue } from "../loaded/loaded-queue.ts";
import type { QueueRegistry } from "../loaded/queue-registry.ts";
import { reportFailure } from "../routing/job-changes.ts";
import { failed } from "../routing/outcomes.ts";

const done: Outcome<void> = { kind: "ok", value: undefined };

type Outcomes = Promise<readonly Outcome<void>[]>;

/**
 * Applies a consumer's acknowledgements, and resolves with one outcome for each once they are durable.
 * @throws {ClusterError} INVALID_REQUEST if the request is too large.
 */
export function acknowledge(registry: QueueRegistry, request: AcknowledgeRequest): Outcomes {
  const { acknowledgements } = request;
  const first = acknowledgements[0]?.id;
  let offsets = 0;
  let isOnePartition = first !== undefined;
  for (let at = 0; at < acknowledgements.length; at += 1) {
    const { id, firstOffset, lastOffset } = acknowledgements[at]!;
    offsets += Math.max(0, lastOffset - firstOffset) + 1;
    isOnePartition &&= id.partition === first!.partition && id.topicId === first!.topicId;
  }
  if (acknowledgements.length > acknowledgementsMax || offsets > acknowledgedOffsetsMax) {
    const limit = `${acknowledgementsMax} ranges with ${acknowledgedOffsetsMax} offsets`;
    throw new ClusterError("INVALID_REQUEST", `a request may acknowledge at most ${limit}`);
  }
  return isOnePartition ? inPartition(registry, request) : byPartition(registry, request);
}

async function byPartition(registry: QueueRegistry, request: AcknowledgeRequest): Outcomes {
  const all = request.acknowledgements;
  const outcomes = new Array<Outcome<void>>(all.length);
  const some = async (positions: readonly number[]) => {
    const acknowledgements = positions.map((at) => all[at]!);
    const own = await inPartition(registry, { ...request, acknowledgements });
    for (const [at, position] of positions.entries()) outcomes[position] = own[at]!;
  };
  await Promise.all([...Map.groupBy(all.keys(), (at) => partitionKey(all[at]!.id)).values()].map(some));
  return outcomes;
}

/**
 * Applies and stores acknowledgements that all belong to one partition. A failed write is not retried: it
 * may have been stored, and a second attempt would then wrongly report that the consumer holds no lock.
 */
async function inPartition(registry: QueueRegistry, request: AcknowledgeRequest): Outcomes {
  const { groupId, memberId, acknowledgements: ranges } = request;
  try {
    const { id } = ranges[0]!;
    const queue = registry.loaded(groupId, id) ?? (await registry.get(groupId, id, undefined));
    const now = queue.advance();
    const outcomes = ranges.map((given) => {
      const range = withoutMissedWake(queue, given);
      const failure =
        check(queue, range) ??
        reportFailure(range) ??
        lostJobFailure(queue, range) ??
        applyOne(queue, memberId, range, now);
      return failure === undefined ? done : failed(failure);
    });
    await queue.commit();
    return outcomes;
  } catch (error) {
    const { code, message } = failureOf(error);
    return ranges.map(() => failed({ code: code === "GROUP_ID_NOT_FOUND" ? "INVALID_RECORD_STATE" : code, message }));
  }
}

function applyOne({ jobs, tracker, throttle }: LoadedQueue, memberId: string, range: Acknowledgement, now: Instant) {
  const { firstOffset, lastOffset, action } = range;
  // A repeated accept succeeds too, and must not replace the result.
  const isReport = (action.progress ?? action.result ?? action.log) !== undefined && jobs.has(firstOffset);
  const failure = jobs.acknowledge(memberId, range, now);
  if (isReport && failure === undefined) tracker.report(firstOffset, action, jobs.has(firstOffset));
  if ((action.kind === "return" || (action.kind === "postpone" && action.isUnstarted)) && failure === undefined)
    throttle.returned(firstOffset, lastOffset, action.isUnstarted === true, now.monotonicMs);
  return failure;
}

/**
 * Keeps a job with steps ready if it may have missed an event. One that came while the job was running had nothing
 * to wake. A job that waits for longer than a delay may last is delivered again, and suspends itself again.
 */
function withoutMissedWake({ place, source }: LoadedQueue, range: Acknowledgement): Acknowledgement {
  const { action } = range;
  if (action.kind !== "postpone" || action.suspension === undefined) return range;
  const { keyHash, offset, epoch } = action.suspension;
  const { log } = place.partition;
  const isInLog = offset > log.logStart && offset <= log.logEnd && epochBefore(log, offset) === epoch;
  const delayMsMax = isInLog && log.keys?.surelyLacks(keyHash, offset) ? source.delayMsMax : 0;
  return { ...range, action: { ...action, delayMs: Math.min(action.delayMs, delayMsMax) } };
}

function check({ source }: LoadedQueue, { firstOffset, lastOffset, action }: Acknowledgement): Failure | undefined {
  if (!(firstOffset >= 0 && firstOffset <= lastOffset && Number.isSafeInteger(lastOffset)))
    return invalid(`offsets ${firstOffset} to ${lastOffset} are not a range`);
  if (action.kind === "accept" && action.isInOrder && action.result !== undefined)
    return invalid("an accept in order cannot have a result");
  if (action.kind === "renew" && action.lockMs !== undefined) return lockFailure(action.lockMs);
  if ((action.kind !== "release" && action.kind !== "postpone") || action.delayMs === undefined) return undefined;
  const { delayMs } = action;
  if (!(delayMs >= 0 && delayMs <= Number.MAX_SAFE_INTEGER))
    return invalid(`the delay is ${delayMs} ms; it must be 0 or more`);
  if (delayMs <= source.delayMsMax) return undefined;
  return invalid(`the delay of ${delayMs} ms exceeds the ${source.delayMsMax} ms for which retention keeps a job`);
}

/**
 * Returns an error if the acknowledged job was lost in a log truncation. A new job can have the same
 * offset, worker and delivery count, and must not be acknowledged in its place. The new job is recognized
 * by its record, which is from a later leader epoch than the lost job's delivery.
 */
function lostJobFailure(
  { place }: LoadedQueue,
  { lastOffset, leaderEpoch = -1 }: Acknowledgement,
): Failure | undefined {
  if (leaderEpoch < 0 || leaderEpoch >= place.leadership.leaderEpoch) return undefined;
  const { history } = place.partition;
  if (lastOffset < Math.max(history.endOfEpoch(leaderEpoch)?.endOffset ?? 0, history.logStart)) return undefined;
  const message = `the job that was delivered from offset ${lastOffset} is lost, because the log was truncated`;
  return { code: "INVALID_RECORD_STATE", message };
}

function invalid(message: string): Failure {
  return { code: "INVALID_REQUEST", message };
}

/** Checks a lock duration that a worker has chosen. Returns the error, or undefined if the duration is allowed. */
export function lockFailure(lockMs: number): Failure | undefined {
  if (Number.isInteger(lockMs) && lockMs >= 0 && lockMs <= jobLockMsMax) return undefined;
  return { code: "INVALID_REQUEST", message: `a lock lasts from 0 to ${jobLockMsMax} ms, not ${lockMs}` };
}
