// Acknowledges jobs for `RawJobs`. Jobs at consecutive offsets are sent as one range.

import type { JobAction } from "@varve/api";
import { ClusterError, type Failure, type Offset, toFailure } from "@varve/model";
import type { DeliveryOutcome } from "../../base/errors/errors.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { callLeaders, type LeaderCall } from "../../connection/routing/leader-calls.ts";
import type { IdentifiedPartition } from "../../connection/routing/partition-ranges.ts";
import { resolvePinned, type TopicPin } from "./topic-pin.ts";

/** Identifies one delivery of a job, and so its lock. */
export interface JobLocation extends IdentifiedPartition {
  readonly offset: Offset;
  readonly memberId: string;
  readonly deliveryCount: number;
  /**
   * The leader epoch of the delivered batch. Without it, an ack could hit another job that gets this
   * offset after a log truncation.
   */
  readonly leaderEpoch?: number | undefined;
}

export type AckFailure = Failure & { readonly outcome: DeliveryOutcome };

export interface AckOptions extends CallOptions {
  /**
   * The topic id that all of the acknowledged jobs belong to. The call waits until the client's metadata
   * shows that id.
   */
  readonly pin?: TopicPin | undefined;
}

/** Jobs at consecutive offsets, from `offset` on, that are acknowledged as one entry of a request. */
interface Range extends JobLocation {
  /** The index of each of this range's jobs in the list that the caller passed. */
  readonly indexes: number[];
  attempts: number;
  result: AckFailure | "stored" | undefined;
}

/**
 * The most consecutive jobs that one entry of an ack request covers. The broker limits the total
 * offsets in a request, and this value keeps even a request with the maximum number of entries within
 * that limit.
 */
const rangeJobsMax = 250;

/**
 * Sends the same ack for each of these jobs, with neighbouring offsets merged into ranges.
 * @returns for each job, undefined if its ack is stored, or else the failure.
 */
export async function acknowledgeJobs(
  context: ClientContext,
  groupId: string,
  jobs: readonly JobLocation[],
  action: JobAction,
  options: AckOptions,
): Promise<(AckFailure | undefined)[]> {
  const failures = new Array<AckFailure | undefined>(jobs.length).fill(undefined);
  const isReport = action.progress !== undefined || action.result !== undefined;
  for (let ranges = rangesOf(jobs, isReport ? 1 : rangeJobsMax); ranges.length > 0;) {
    const requests = Map.groupBy(ranges, ({ topic, topicId, memberId }) => `${topic} ${topicId} ${memberId}`);
    await Promise.all([...requests.values()].map((some) => send(context, groupId, some, action, options)));
    ranges = ranges.flatMap(({ result, indexes, attempts }) => {
      if (result === "stored") return [];
      // A range is all or nothing, and one lost lock must not fail the others.
      if (result!.code === "INVALID_RECORD_STATE" && indexes.length > 1)
        return indexes.map((index) => rangeOf(jobs[index]!, index, Math.max(0, attempts - 1)));
      for (const index of indexes) failures[index] = result;
      return [];
    });
  }
  return failures;
}

function rangesOf(jobs: readonly JobLocation[], lengthMax: number): Range[] {
  const ranges: Range[] = [];
  const order = [...jobs.keys()].sort(
    (one, other) => jobs[one]!.partition - jobs[other]!.partition || jobs[one]!.offset - jobs[other]!.offset,
  );
  for (const index of order) {
    const job = jobs[index]!;
    const last = ranges.at(-1);
    if (last !== undefined && last.indexes.length < lengthMax && continues(last, job)) last.indexes.push(index);
    else ranges.push(rangeOf(job, index, 0));
  }
  return ranges;
}

function rangeOf(job: JobLocation, index: number, attempts: number): Range {
  const { topic, topicId, partition, offset, memberId, deliveryCount, leaderEpoch } = job;
  return {
    topic,
    topicId,
    partition,
    offset,
    memberId,
    deliveryCount,
    leaderEpoch,
    indexes: [index],
    attempts,
    result: undefined,
  };
}

function continues(range: Range, job: JobLocation): boolean {
  return (
    job.offset === range.offset + range.indexes.length &&
    job.partition === range.partition &&
    job.deliveryCount === range.deliveryCount &&
    job.leaderEpoch === range.leaderEpoch &&
    job.memberId === range.memberId &&
    job.topicId === range.topicId &&
    job.topic === range.topic
  );
}

/**
 * Sends ack ranges to their leaders, and sets each range's `result`. All ranges must have the same topic
 * and member id.
 */
async function send(
  context: ClientContext,
  groupId: string,
  ranges: readonly Range[],
  action: JobAction,
  { pin, signal }: AckOptions,
): Promise<void> {
  const { topic, topicId, memberId } = ranges[0]!;
  // An earlier attempt may be why the lock is gone.
  const fail = (range: Range, { code, message }: Failure, attemptsMax: number) => {
    range.result = { code, message, outcome: range.attempts > attemptsMax ? "unknown" : "refused" };
  };
  const operation: LeaderCall<Range, Range, void> = {
    what: `acknowledging jobs of queue ${groupId}`,
    entryOf: (range) => range,
    async call({ queues }, some, within) {
      for (const range of some) range.attempts += 1;
      const acknowledgements = some.map(({ partition, offset, indexes, deliveryCount, leaderEpoch }) => ({
        id: { topicId, partition },
        firstOffset: offset,
        lastOffset: (offset + indexes.length - 1) as Offset,
        deliveryCount,
        leaderEpoch,
        action,
      }));
      const outcomes = await queues.acknowledge({ groupId, memberId, acknowledgements }, within);
      return outcomes.map((outcome, at) => {
        if (outcome.kind === "ok") some[at]!.result = "stored";
        else if (isTransient(new ClusterError(outcome.failure.code, outcome.failure.message))) return outcome;
        else fail(some[at]!, outcome.failure, 1);
        return { kind: "ok", value: undefined };
      });
    },
  };
  try {
    if ((await resolvePinned(context, topic, pin, signal)).topicId !== topicId)
      throw new ClusterError("INVALID_RECORD_STATE", "the job's topic was deleted");
    await callLeaders(context, operation, ranges, signal);
  } catch (error) {
    for (const range of ranges)
      if (range.result === undefined) fail(range, toFailure(error), isTransient(error) ? 0 : 1);
  }
}
