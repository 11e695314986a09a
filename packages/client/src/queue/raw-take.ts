// `varve.raw.jobs.take`: acquires jobs from a topic's leaders, one leader at a time.

import type { AcquiredJobs, AcquireRequest, Outcome, QueueStart } from "@varve/api";
import { ClusterError, type NodeId, type PartitionId, toFailure, uuidToText } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../client-context.ts";
import type { ConsumerRecord } from "../consumer/consumer-record.ts";
import type { CallOptions } from "../options/call-options.ts";
import { withDeadline } from "../retries/deadline.ts";
import { isTransient } from "../routing/brokers.ts";
import { entriesPerCallMax, type TopicPartition, whileLeaderUnchanged } from "../routing/leader-calls.ts";
import { forEachJob, storedCodecsOf } from "./acquired-jobs.ts";
import { acquireBytesMax, throttleMsMax } from "./acquirer.ts";
import { byPriority } from "./job-fields.ts";
import type { JobLocation } from "./raw-acks.ts";
import { resolvePinned, type TopicPin } from "./topic-pin.ts";

export interface TakeOptions extends CallOptions {
  readonly limit: number;
  /** How long to wait if no job is available. */
  readonly waitMs: number;
  /** Ends the wait early. Unlike `signal`, it strands no job. */
  readonly stopWaiting?: AbortSignal | undefined;
  /** Where the group starts in a topic that is new to it. */
  readonly from: QueueStart;
  /** Leaves the group's settings alone, as after `prepare` or `create`. */
  readonly isPrepared?: boolean | undefined;
  /** The take fails with GROUP_ID_NOT_FOUND unless the group exists with this `share.owner`. Implies `isPrepared`. */
  readonly ifOwner?: string | undefined;
  /** A `JobFilter` as JSON. Jobs that it rejects stay for other workers. */
  readonly filter?: string | undefined;
  /** Replaces the group's duration, up to `jobLockMsMax`. */
  readonly lockMs?: number | undefined;
  /** With order per key, up to this many consecutive jobs of a key. */
  readonly jobsPerKey?: number | undefined;
  /** A key's first unfinished job is delivered again although later jobs of its run are still locked. */
  readonly ignoresLaterLocks?: boolean | undefined;
  /** The take fails with UNKNOWN_TOPIC_OR_PARTITION instead of reading another topic of that name. */
  readonly pin?: TopicPin | undefined;
  /** By default, all. */
  readonly partitions?: readonly number[] | undefined;
  /** Lowers `acquireBytesMax`. The first job may exceed it. */
  readonly maxBytes?: number | undefined;
  /** The longest wait of one request, if the topic has one leader. A released broker makes `stopWaiting` wait for it. */
  readonly pollMs?: number | undefined;
  /**
   * Pass one map, at first empty, to a series of takes that do not overlap. No job then overtakes those
   * that a failed request has locked. With a `limit` of 0, a take only returns these to the queue.
   */
  readonly failed?: FailedAcquires | undefined;
}

/** A request that may have locked jobs, although none arrived. */
interface FailedAcquire {
  readonly memberId: string;
  retries: number;
}

/** By partition. */
export type FailedAcquires = Map<number, FailedAcquire>;

export interface TakenJob {
  readonly record: ConsumerRecord;
  readonly location: JobLocation;
  readonly lockMs: number;
}

/** The partitions of one request. */
interface Source {
  readonly leader: NodeId | undefined;
  /** The request that it repeats. */
  readonly repeats: FailedAcquire | undefined;
  readonly partitions: readonly {
    readonly item: TopicPartition;
    readonly id: PartitionId;
    readonly leaderEpoch: number;
  }[];
}

/** Leaders are asked one at a time, because cancelling a long poll could strand the jobs in its response. */
const turnMs = 100;
const soleLeaderTurnMs = 1_000;
const interruptBackoffMs = 20;
/** A take without a wait still retries this long, to outlast stale metadata. */
const retryMs = 2_000;

/** As `RawJobs.take`, for a group that is prepared. */
export async function takeJobs(
  context: ClientContext,
  groupId: string,
  topic: string,
  options: TakeOptions,
  signal: AbortSignal,
): Promise<readonly TakenJob[]> {
  const { limit, waitMs, from, ifOwner, filter, lockMs, jobsPerKey, ignoresLaterLocks, stopWaiting } = options;
  const terms = { groupId, from, ifOwner, filter, lockMs, jobsPerKey, ignoresLaterLocks };
  const { pollMs = soleLeaderTurnMs } = options;
  const { metadata, ports } = context;
  const { clock } = ports;
  const failed: FailedAcquires = options.failed ?? new Map();
  const startMs = clock.monotonicMs();
  const leftMs = (durationMs: number) =>
    stopWaiting?.aborted ? 0 : Math.max(0, Math.ceil(startMs + durationMs - clock.monotonicMs()));
  const jobs: TakenJob[] = [];
  let maxBytes = Math.min(Math.ceil(options.maxBytes ?? acquireBytesMax), acquireBytesMax);
  let hasResponse = false;
  for (let round = 0; ; round += 1) {
    const sources = await sourcesOf(context, topic, options, failed, signal);
    let failure: ClusterError | undefined;
    for (const source of sources) {
      if ((limit > 0 && jobs.length === limit) || maxBytes <= 0) break;
      if (limit === 0 && source.repeats === undefined) continue;
      const mayWait = jobs.length === 0 && (round > 0 || sources.length === 1);
      const maxWaitMs = mayWait ? Math.min(leftMs(waitMs), sources.length > 1 ? turnMs : pollMs) : 0;
      // A retry returns all of its member's jobs, so each new request has a member of its own.
      const attempt = source.repeats ?? { memberId: uuidToText(ports.entropy.bytes(16)), retries: 0 };
      const { memberId } = attempt;
      const retry = source.repeats && ++attempt.retries;
      const maxRecords = limit - jobs.length;
      const request = { ...terms, memberId, retry, maxRecords, maxBytes, maxWaitMs };
      for (const { id } of source.partitions) failed.set(id.partition, attempt);
      for (const [at, outcome] of (await acquire(context, source, request, stopWaiting, signal)).entries()) {
        if (outcome.kind === "failed") {
          if (failure === undefined || isTransient(failure))
            failure = new ClusterError(outcome.failure.code, outcome.failure.message);
          continue;
        }
        const { item, id } = source.partitions[at]!;
        const { lockMs } = outcome.value;
        hasResponse = true;
        failed.delete(id.partition);
        maxBytes -= forEachJob(ports, item, outcome.value, (record, deliveryCount) => {
          jobs.push({ record, lockMs, location: { topic, ...id, offset: record.offset, memberId, deliveryCount } });
        });
      }
    }
    signal.throwIfAborted();
    if (failure !== undefined) void metadata.refresh(topic);
    if (jobs.length > 0 || (failure === undefined && leftMs(waitMs) === 0)) return byPriority(jobs);
    if (failure === undefined) continue;
    const isOver = leftMs(Math.max(waitMs, retryMs)) === 0;
    if (!isTransient(failure) || (isOver && !hasResponse)) throw failure;
    if (isOver) return jobs;
    await sleep(clock, turnMs, signal);
  }
}

/** Starts at a random one, so that no leader's jobs starve. */
async function sourcesOf(
  context: ClientContext,
  topic: string,
  options: TakeOptions,
  failed: FailedAcquires,
  signal: AbortSignal,
): Promise<readonly Source[]> {
  const { ports } = context;
  const { topicId, partitions } = await resolvePinned(context, topic, options.pin, signal);
  const all = partitions.map(({ leader, leaderEpoch }, partition) => ({
    leader,
    leaderEpoch,
    item: { topic, partition },
    id: { topicId, partition },
  }));
  const sources: Source[] = [];
  const chosen = options.partitions?.flatMap((partition) => all[partition] ?? []) ?? all;
  for (const [leader, led] of Map.groupBy(chosen, ({ leader }) => leader)) {
    for (const [repeats, some] of Map.groupBy(led, ({ id }) => failed.get(id.partition)))
      for (let at = 0; at < some.length; at += entriesPerCallMax)
        sources.push({ leader, repeats, partitions: some.slice(at, at + entriesPerCallMax) });
  }
  const first = ports.entropy.u32() % sources.length;
  return [...sources.slice(first), ...sources.slice(0, first)];
}

/** If the request fails as a whole, there is one outcome. */
async function acquire(
  context: ClientContext,
  { leader, partitions }: Source,
  options: Omit<AcquireRequest, "partitions">,
  stopWaiting: AbortSignal | undefined,
  signal: AbortSignal,
): Promise<readonly Outcome<AcquiredJobs>[]> {
  const { brokers, ports } = context;
  const request = {
    ...options,
    partitions: partitions.map(({ id }) => id),
    storedCodecs: storedCodecsOf(ports.compression),
  };
  const waitMs = options.maxWaitMs + throttleMsMax;
  const address = leader === undefined ? undefined : brokers.addressOf(leader);
  let isOver = false;
  // It is repeated, since it may overtake the poll.
  const interrupt = async () => {
    const empty = { ...request, partitions: [], maxRecords: 0, maxWaitMs: 0 };
    for (let backoffMs = interruptBackoffMs; !isOver && !signal.aborted; backoffMs *= 2) {
      await brokers.call(address!, ({ queues }) => queues.acquire(empty, signal)).catch(() => {});
      if (!isOver) await sleep(ports.clock, backoffMs, signal).catch(() => {});
    }
  };
  if (options.maxWaitMs > turnMs) stopWaiting?.addEventListener("abort", interrupt);
  try {
    const { topic, partition } = partitions[0]!.item;
    if (address === undefined)
      throw new ClusterError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no known leader`);
    return await withDeadline(
      ports.clock,
      brokers.attemptMsMax + waitMs,
      `calling broker ${leader}`,
      signal,
      (within) =>
        whileLeaderUnchanged(context, partitions, within, (unchanged) =>
          brokers.poll(address, waitMs, ({ queues }) => queues.acquire(request, unchanged)),
        ),
    );
  } catch (error) {
    return [{ kind: "failed", failure: toFailure(error) }];
  } finally {
    isOver = true;
    stopWaiting?.removeEventListener("abort", interrupt);
  }
}
