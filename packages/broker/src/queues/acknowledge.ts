// Handles Acknowledge: applies each action, and responds once its partition's state is durable.

import type { Acknowledgement, AcknowledgeRequest, Outcome } from "@varve/api";
import type { Instant } from "@varve/coordinators";
import {
  acknowledgementsMax,
  ClusterError,
  type Failure,
  failureOf,
  featureLevels,
  jobLockMsMax,
  partitionKey,
} from "@varve/model";
import { awaited, runTask, type Task } from "@varve/runtime";
import { reportFailure } from "../jobs/job-changes.ts";
import { acknowledgedOffsetsMax } from "./limits.ts";
import type { LoadedQueue } from "./loaded-queue.ts";
import { failed } from "./outcomes.ts";
import type { QueueRegistry } from "./queue-registry.ts";

const done: Outcome<void> = { kind: "ok", value: undefined };

/** @throws {ClusterError} INVALID_REQUEST if the request is too large. */
export function* acknowledge(
  registry: QueueRegistry,
  request: AcknowledgeRequest,
  featureLevel: number,
): Task<Outcome<void>[]> {
  const { acknowledgements } = request;
  const offsets = acknowledgements.reduce(
    (sum, { firstOffset, lastOffset }) => sum + Math.max(0, lastOffset - firstOffset) + 1,
    0,
  );
  if (acknowledgements.length > acknowledgementsMax || offsets > acknowledgedOffsetsMax) {
    const limit = `${acknowledgementsMax} ranges with ${acknowledgedOffsetsMax} offsets`;
    throw new ClusterError("INVALID_REQUEST", `a request may acknowledge at most ${limit}`);
  }
  const byPartition = new Map<string, number[]>();
  for (const [at, { id }] of acknowledgements.entries()) {
    const key = partitionKey(id);
    if (byPartition.get(key)?.push(at) === undefined) byPartition.set(key, [at]);
  }
  const outcomes = new Array<Outcome<void>>(acknowledgements.length);
  function* acknowledgeAll(positions: readonly number[]): Task<void> {
    const ranges = positions.map((at) => acknowledgements[at]!);
    const failures = yield* applyAll(registry, request, ranges, featureLevel);
    for (const [at, failure] of failures.entries())
      outcomes[positions[at]!] = failure === undefined ? done : failed(failure);
  }
  if (byPartition.size === 1) yield* acknowledgeAll(byPartition.values().next().value!);
  else yield Promise.all([...byPartition.values()].map((positions) => runTask(acknowledgeAll(positions))));
  return outcomes;
}

/**
 * Never retried here: after a failed write, a second attempt could wrongly report that nothing changed.
 * @param ranges of one partition.
 */
function* applyAll(
  registry: QueueRegistry,
  { groupId, memberId }: AcknowledgeRequest,
  ranges: readonly Acknowledgement[],
  featureLevel: number,
): Task<(Failure | undefined)[]> {
  try {
    const { id } = ranges[0]!;
    const queue = registry.loaded(groupId, id) ?? (yield* awaited(registry.get(groupId, id, undefined)));
    const now = queue.advance();
    const failures = ranges.map(
      (range) =>
        check(queue, range, featureLevel) ??
        reportFailure(range, featureLevel) ??
        applyOne(queue, memberId, range, now),
    );
    yield queue.commit();
    return failures;
  } catch (error) {
    const { code, message } = failureOf(error);
    return ranges.map(() => ({ code: code === "GROUP_ID_NOT_FOUND" ? "INVALID_RECORD_STATE" : code, message }));
  }
}

function applyOne({ jobs, tracker, throttle }: LoadedQueue, memberId: string, range: Acknowledgement, now: Instant) {
  const { firstOffset, lastOffset, action } = range;
  // A repeated accept succeeds too, and must not replace the result.
  const isReport = (action.progress ?? action.result) !== undefined && jobs.has(firstOffset);
  const failure = jobs.acknowledge(memberId, range, now);
  if (isReport && failure === undefined) tracker.report(firstOffset, action, jobs.has(firstOffset));
  if (action.kind === "return" && failure === undefined)
    throttle.returned(firstOffset, lastOffset, action.isUnstarted === true, now.monotonicMs);
  return failure;
}

function check(
  { source }: LoadedQueue,
  { firstOffset, lastOffset, action }: Acknowledgement,
  featureLevel: number,
): Failure | undefined {
  const invalid = (message: string): Failure => ({ code: "INVALID_REQUEST", message });
  if (!(firstOffset >= 0 && firstOffset <= lastOffset))
    return invalid(`offsets ${firstOffset} to ${lastOffset} are not a range`);
  if (action.kind === "accept" && action.isInOrder) {
    if (action.result !== undefined) return invalid("an accept in order cannot have a result");
    if (featureLevel >= featureLevels.jobHandovers) return undefined;
    return {
      code: "UNSUPPORTED_VERSION",
      message: `an accept in order needs feature level ${featureLevels.jobHandovers}`,
    };
  }
  if (action.kind === "renew" && action.lockMs !== undefined) return lockFailure(action.lockMs, featureLevel);
  if (action.kind !== "release" || action.delayMs === undefined) return undefined;
  const { delayMs } = action;
  if (!(delayMs >= 0 && delayMs <= Number.MAX_SAFE_INTEGER))
    return invalid(`the delay is ${delayMs} ms; it must be 0 or more`);
  if (delayMs <= source.delayMsMax) return undefined;
  return invalid(`the delay of ${delayMs} ms exceeds the ${source.delayMsMax} ms for which retention keeps a job`);
}

/** Why a worker may not choose this duration for a lock. */
export function lockFailure(lockMs: number, featureLevel: number): Failure | undefined {
  if (featureLevel < featureLevels.jobs)
    return { code: "UNSUPPORTED_VERSION", message: `a lock's own duration needs feature level ${featureLevels.jobs}` };
  if (Number.isInteger(lockMs) && lockMs >= 0 && lockMs <= jobLockMsMax) return undefined;
  return { code: "INVALID_REQUEST", message: `a lock lasts from 0 to ${jobLockMsMax} ms, not ${lockMs}` };
}
