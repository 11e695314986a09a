// `varve.raw.jobs.take`: acquires jobs from a topic's leaders. It asks them in turn, and if none has any, waits at all.

import type { AcquiredJobs, AcquireRequest, Outcome, QueueStart } from "@varve/api";
import { ClusterError, type NodeId, type PartitionId, toFailure, uuidToText } from "@varve/model";
import { sleep } from "@varve/runtime";
import { messageWithTopic } from "../../base/errors/topic-name.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { entriesPerCallMax, type TopicPartition, whileLeaderUnchanged } from "../../connection/routing/leader-calls.ts";
import { byPriority } from "../../log/job-records/job-fields.ts";
import { forEachJob, storedCodecsOf } from "../worker/acquired-jobs.ts";
import { acquireBytesMax, throttleMsMax } from "../worker/acquirer.ts";
import { acknowledgeJobs, type JobLocation } from "./raw-acks.ts";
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
  /** The longest wait of one request. A released broker makes `stopWaiting` wait for it. */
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

const pollMsDefault = 1_000;
/** How long jobs wait for the other leaders to end their polls. Also the delay after a failure. */
const graceMs = 100;
const interruptBackoffMs = 20;
/** A take without a wait still retries this long, to outlast stale metadata. */
const retryMs = 2_000;

/** As `RawJobs.take`, for a group that is prepared. */
export function takeJobs(
  context: ClientContext,
  groupId: string,
  topic: string,
  options: TakeOptions,
  signal: AbortSignal,
): Promise<readonly TakenJob[]> {
  return new Take(context, groupId, topic, options, signal).run();
}

class Take {
  readonly #context: ClientContext;
  readonly #groupId: string;
  readonly #topic: string;
  readonly #options: TakeOptions;
  readonly #signal: AbortSignal;
  readonly #failed: FailedAcquires;
  readonly #startMs: number;
  readonly #jobs: TakenJob[] = [];
  /** Of the surplus. */
  readonly #returns: Promise<unknown>[] = [];
  #bytesLeft: number;
  #failure: ClusterError | undefined;
  #hasResponse = false;
  /** Responses that come later are not for it. */
  #round = 0;

  constructor(context: ClientContext, groupId: string, topic: string, options: TakeOptions, signal: AbortSignal) {
    this.#context = context;
    this.#groupId = groupId;
    this.#topic = topic;
    this.#options = options;
    this.#signal = signal;
    this.#failed = options.failed ?? new Map();
    this.#startMs = context.ports.clock.monotonicMs();
    this.#bytesLeft = Math.min(Math.ceil(options.maxBytes ?? acquireBytesMax), acquireBytesMax);
  }

  async run(): Promise<readonly TakenJob[]> {
    const { metadata, ports } = this.#context;
    const { limit, waitMs, pollMs = pollMsDefault, stopWaiting } = this.#options;
    const jobs = this.#jobs;
    for (let mayWaitAtAll = false; ; ) {
      const sources = await sourcesOf(this.#context, this.#topic, this.#options, this.#failed, this.#signal);
      const maxWaitMs = Math.min(this.#leftMs(waitMs), pollMs);
      if (mayWaitAtAll && sources.length > 1 && limit > 0) await this.#waitAtAll(sources, maxWaitMs);
      else
        for (const source of sources) {
          if ((limit > 0 && jobs.length === limit) || this.#bytesLeft <= 0) break;
          if (limit > 0 || source.repeats !== undefined)
            await this.#ask(source, sources.length === 1 ? maxWaitMs : 0, stopWaiting);
        }
      const failure = this.#failure;
      this.#failure = undefined;
      this.#round += 1;
      // No later take may overtake them.
      await Promise.all(this.#returns.splice(0));
      this.#signal.throwIfAborted();
      if (failure !== undefined) void metadata.refresh(this.#topic);
      if (jobs.length > 0 || (failure === undefined && this.#leftMs(waitMs) === 0)) return byPriority(jobs);
      mayWaitAtAll = true;
      if (failure === undefined) continue;
      const isOver = this.#leftMs(Math.max(waitMs, retryMs)) === 0;
      if (!isTransient(failure) || (isOver && !this.#hasResponse)) throw failure;
      if (isOver) return jobs;
      await sleep(ports.clock, graceMs, this.#signal);
    }
  }

  #leftMs(durationMs: number): number {
    if (this.#options.stopWaiting?.aborted) return 0;
    return Math.max(0, Math.ceil(this.#startMs + durationMs - this.#context.ports.clock.monotonicMs()));
  }

  /** The first response ends the other polls. Cancelling them could strand the jobs in their responses. */
  async #waitAtAll(sources: readonly Source[], maxWaitMs: number): Promise<void> {
    const stop = new AbortController();
    const { stopWaiting } = this.#options;
    const stopped = stopWaiting === undefined ? stop.signal : AbortSignal.any([stop.signal, stopWaiting]);
    const polls = sources.map((source) => this.#ask(source, maxWaitMs, stopped));
    await Promise.race(polls).finally(() => stop.abort());
    const grace = Promise.withResolvers<void>();
    const timer = this.#context.ports.clock.setTimer(graceMs, grace.resolve);
    await Promise.race([Promise.all(polls), grace.promise]);
    timer.cancel();
  }

  async #ask(source: Source, maxWaitMs: number, stopWaiting: AbortSignal | undefined): Promise<void> {
    const { ports } = this.#context;
    const { limit, from, ifOwner, filter, lockMs, jobsPerKey, ignoresLaterLocks, pin } = this.#options;
    const [groupId, topic, round] = [this.#groupId, this.#topic, this.#round];
    // A retry returns all of its member's jobs, so each new request has a member of its own.
    const attempt = source.repeats ?? { memberId: uuidToText(ports.entropy.bytes(16)), retries: 0 };
    const { memberId } = attempt;
    const retry = source.repeats && ++attempt.retries;
    const terms = { groupId, from, ifOwner, filter, lockMs, jobsPerKey, ignoresLaterLocks, memberId, retry };
    const request = { ...terms, maxRecords: limit - this.#jobs.length, maxBytes: this.#bytesLeft, maxWaitMs };
    for (const { id } of source.partitions) this.#failed.set(id.partition, attempt);
    const outcomes = await acquire(this.#context, source, request, stopWaiting, this.#signal);
    // A retry returns the jobs of a late response. The next round sends one, and so does the caller's next take.
    const isLate = round !== this.#round;
    if (isLate && (this.#options.failed !== undefined || attempt.retries > (retry ?? 0))) return;
    const taken: TakenJob[] = [];
    let bytes = 0;
    for (const [at, outcome] of outcomes.entries()) {
      if (outcome.kind === "failed") {
        if (!isLate && (this.#failure === undefined || isTransient(this.#failure)))
          this.#failure = new ClusterError(outcome.failure.code, messageWithTopic(outcome.failure, topic));
        continue;
      }
      const { item, id } = source.partitions[at]!;
      this.#hasResponse = true;
      this.#failed.delete(id.partition);
      bytes += forEachJob(ports, item, outcome.value, (record, deliveryCount) => {
        const location = {
          topic,
          ...id,
          offset: record.offset,
          memberId,
          deliveryCount,
          leaderEpoch: record.leaderEpoch,
        };
        taken.push({ record, lockMs: outcome.value.lockMs, location });
      });
    }
    if (!isLate && this.#bytesLeft > 0 && this.#jobs.length + taken.length <= limit) {
      this.#bytesLeft -= bytes;
      for (const job of taken) this.#jobs.push(job);
    } else if (taken.length > 0) {
      const locations = taken.map(({ location }) => location);
      const options = { pin, signal: this.#signal };
      this.#returns.push(acknowledgeJobs(this.#context, groupId, locations, { kind: "return" }, options));
    }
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
  if (options.maxWaitMs > graceMs) stopWaiting?.addEventListener("abort", interrupt);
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
