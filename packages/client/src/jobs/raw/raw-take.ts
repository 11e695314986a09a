// `varve.raw.jobs.take`: asks a topic's leaders for jobs one by one. If none has any, it long-polls all of them.

import type { AcquiredJobs, AcquireRequest, Outcome, QueueStart } from "@varve/api";
import { ClusterError, type NodeId, type PartitionId, toFailure, uuidToText } from "@varve/model";
import { anySignal, sleep } from "@varve/runtime";
import { messageWithTopic } from "../../base/errors/topic-name.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { watchIntervalMs } from "../../connection/metadata/metadata-cache.ts";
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
  /**
   * Aborting this signal ends the wait for jobs early. Unlike `signal`, it discards no response, so no
   * job stays locked without being delivered.
   */
  readonly stopWaiting?: AbortSignal | undefined;
  /** Where the group starts in a topic that is new to it. */
  readonly from: QueueStart;
  /**
   * Whether the queue's settings are already stored, by `RawJobs.prepare` or `create`. If so, the call does not
   * store the default settings.
   */
  readonly isPrepared?: boolean | undefined;
  /**
   * Guards against reading a queue that was deleted and created again. The call fails with
   * GROUP_ID_NOT_FOUND unless the queue's `share.owner` setting holds this id. Implies `isPrepared`.
   */
  readonly ifOwner?: string | undefined;
  /** A `JobFilter`, as JSON, that selects the jobs to acquire. Other jobs stay in the queue for other workers. */
  readonly filter?: string | undefined;
  /** How long the acquired jobs stay locked, up to `jobLockMsMax`. Default: the queue's lock duration. */
  readonly lockMs?: number | undefined;
  /** In a queue that is ordered by key, how many consecutive jobs of one key may be acquired together. */
  readonly jobsPerKey?: number | undefined;
  /**
   * Applies to a queue that is ordered by key, when several jobs of one key were acquired together. If
   * true, the earliest of them can be redelivered while the later ones are still locked.
   */
  readonly ignoresLaterLocks?: boolean | undefined;
  /**
   * The id that the topic must have. If the topic was recreated, `take` fails with
   * UNKNOWN_TOPIC_OR_PARTITION instead of reading the new one.
   */
  readonly pin?: TopicPin | undefined;
  /** The partitions to acquire jobs from. Default: all. */
  readonly partitions?: readonly number[] | undefined;
  /** The most bytes of jobs to acquire; at most, and by default, 1 MiB. The first job may exceed the limit. */
  readonly maxBytes?: number | undefined;
  /**
   * The longest wait of one acquire request. Default 1,000.
   */
  readonly pollMs?: number | undefined;
  /**
   * A map in which `take` records acquire requests that got no response. Such a request may have
   * locked jobs that the caller never received. The next `take` retries it, which makes the leader
   * requeue those jobs, so that later jobs do not overtake them. Pass the same map, at first empty, to
   * successive calls that do not overlap. With a `limit` of 0, a call does only those retries.
   */
  readonly failed?: FailedAcquires | undefined;
}

/** An acquire request whose response never arrived, but which may have locked jobs at the leader. */
interface FailedAcquire {
  readonly memberId: string;
  retries: number;
}

/** By partition, the acquire request that got no response and may have locked jobs there. */
export type FailedAcquires = Map<number, FailedAcquire>;

export interface TakenJob {
  readonly record: ConsumerRecord;
  readonly location: JobLocation;
  readonly lockMs: number;
}

/** The leader and the partitions that one acquire request addresses. */
interface AcquireTarget {
  readonly leader: NodeId | undefined;
  /**
   * The earlier acquire request, left without a response, that this request retries. The retry makes
   * the leader requeue any jobs from the lost response.
   */
  readonly repeats: FailedAcquire | undefined;
  readonly partitions: readonly {
    readonly item: TopicPartition;
    readonly id: PartitionId;
    readonly leaderEpoch: number;
  }[];
}

const pollMsDefault = 1_000;
/**
 * How long `take` waits for the other leaders' long polls after the first has responded. It is also the
 * backoff after a failure.
 */
const graceMs = 100;
const interruptBackoffMs = 20;
/** The least time for which `take` retries transient failures, even with `waitMs: 0`, to outlast stale metadata. */
const retryMs = 2_000;

/** Locks and returns up to `limit` jobs, highest priority first, from a queue whose settings are already stored. */
export function takeJobs(
  context: ClientContext,
  groupId: string,
  topic: string,
  options: TakeOptions,
  signal: AbortSignal,
): Promise<readonly TakenJob[]> {
  return new TakeCall(context, groupId, topic, options, signal).run();
}

/**
 * Carries out one `RawJobs.take` call: asks the partition leaders repeatedly, until it has jobs or its
 * wait ends. Jobs that arrive too late or exceed the limit are requeued, so that they do not stay
 * locked without a consumer.
 */
class TakeCall {
  readonly #context: ClientContext;
  readonly #groupId: string;
  readonly #topic: string;
  readonly #options: TakeOptions;
  readonly #signal: AbortSignal;
  readonly #failed: FailedAcquires;
  readonly #startMs: number;
  readonly #jobs: TakenJob[] = [];
  /** The acks in flight that return surplus or late jobs to the queue. */
  readonly #returns: Promise<unknown>[] = [];
  #bytesLeft: number;
  #failure: ClusterError | undefined;
  #hasResponse = false;
  /**
   * Numbers the rounds in which this call asks the partition leaders for jobs. If a response arrives
   * after its round has ended, its jobs are requeued instead of handed to the caller.
   */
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
    const { waitMs, pollMs = pollMsDefault } = this.#options;
    const jobs = this.#jobs;
    for (let mayPollAll = false; ;) {
      const sources = await sourcesOf(this.#context, this.#topic, this.#options, this.#failed, this.#signal);
      const maxWaitMs = Math.min(this.#leftMs(waitMs), pollMs);
      const grown = new AbortController();
      const stopWatching = onGrowth(metadata, this.#topic, () => grown.abort());
      await this.#askAll(sources, mayPollAll, maxWaitMs, grown.signal).finally(stopWatching);
      const failure = this.#failure;
      this.#failure = undefined;
      this.#round += 1;
      // The surplus jobs must be back in the queue before the caller's next take, or later jobs would overtake
      // them.
      await Promise.all(this.#returns.splice(0));
      this.#signal.throwIfAborted();
      if (failure !== undefined) void metadata.refresh(this.#topic);
      if (jobs.length > 0 || (failure === undefined && this.#leftMs(waitMs) === 0)) return byPriority(jobs);
      mayPollAll = true;
      if (failure === undefined) continue;
      const isOver = this.#leftMs(Math.max(waitMs, retryMs)) === 0;
      if (!isTransient(failure) || (isOver && !this.#hasResponse)) throw failure;
      if (isOver) return jobs;
      await sleep(ports.clock, graceMs, this.#signal);
    }
  }

  /** Asks each leader once. A long poll ends early when `grown` aborts, since it lacks the new partitions. */
  async #askAll(
    sources: readonly AcquireTarget[],
    mayPollAll: boolean,
    maxWaitMs: number,
    grown: AbortSignal,
  ): Promise<void> {
    const { limit, stopWaiting } = this.#options;
    const stopped = stopWaiting === undefined ? grown : anySignal([grown, stopWaiting]);
    if (mayPollAll && sources.length > 1 && limit > 0) return this.#pollAllLeaders(sources, maxWaitMs, stopped);
    for (const source of sources) {
      if ((limit > 0 && this.#jobs.length === limit) || this.#bytesLeft <= 0) break;
      if (limit > 0 || source.repeats !== undefined)
        await this.#ask(source, sources.length === 1 ? maxWaitMs : 0, stopped);
    }
  }

  #leftMs(durationMs: number): number {
    if (this.#options.stopWaiting?.aborted) return 0;
    return Math.max(0, Math.ceil(this.#startMs + durationMs - this.#context.ports.clock.monotonicMs()));
  }

  /**
   * Long-polls all partition leaders for jobs at once. When the first has responded, the others are
   * told to respond now. Their requests are not cancelled, because that could discard a response whose
   * jobs are already locked.
   */
  async #pollAllLeaders(sources: readonly AcquireTarget[], maxWaitMs: number, stopWaiting: AbortSignal): Promise<void> {
    const stop = new AbortController();
    const stopped = anySignal([stop.signal, stopWaiting]);
    const polls = sources.map((source) => this.#ask(source, maxWaitMs, stopped));
    await Promise.race(polls).finally(() => stop.abort());
    const grace = Promise.withResolvers<void>();
    const timer = this.#context.ports.clock.setTimer(graceMs, grace.resolve);
    await Promise.race([Promise.all(polls), grace.promise]);
    timer.cancel();
  }

  async #ask(source: AcquireTarget, maxWaitMs: number, stopWaiting: AbortSignal | undefined): Promise<void> {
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
      bytes += forEachJob(ports, { ...item, id }, outcome.value, (record, deliveryCount) => {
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

/**
 * Calls `listener` when a lookup finds more partitions than the cache has now. Starts one if the entry is old. A
 * long poll causes further lookups, as it checks on its silent leader.
 * @returns a function that removes the listener.
 */
function onGrowth(metadata: ClientContext["metadata"], topic: string, listener: () => void): () => void {
  const before = metadata.get(topic);
  if (before?.kind !== "known") return () => {};
  metadata.refreshIfExpired(before, watchIntervalMs);
  return metadata.onLookUp(() => {
    const after = metadata.get(topic);
    if (after?.kind === "known" && after.partitions.length > before.partitions.length) listener();
  });
}

/**
 * Groups a topic's partitions into acquire requests by leader. The list starts at a random request, so
 * that no leader's jobs starve.
 */
async function sourcesOf(
  context: ClientContext,
  topic: string,
  options: TakeOptions,
  failed: FailedAcquires,
  signal: AbortSignal,
): Promise<readonly AcquireTarget[]> {
  const { ports } = context;
  const { topicId, partitions } = await resolvePinned(context, topic, options.pin, signal);
  const all = partitions.map(({ leader, leaderEpoch }, partition) => ({
    leader,
    leaderEpoch,
    item: { topic, partition },
    id: { topicId, partition },
  }));
  const sources: AcquireTarget[] = [];
  const chosen = options.partitions?.flatMap((partition) => all[partition] ?? []) ?? all;
  for (const [leader, led] of Map.groupBy(chosen, ({ leader }) => leader)) {
    for (const [repeats, some] of Map.groupBy(led, ({ id }) => failed.get(id.partition)))
      for (let at = 0; at < some.length; at += entriesPerCallMax)
        sources.push({ leader, repeats, partitions: some.slice(at, at + entriesPerCallMax) });
  }
  const first = ports.entropy.u32() % sources.length;
  return [...sources.slice(first), ...sources.slice(0, first)];
}

/**
 * Sends one acquire request, and returns an outcome per partition. If the whole request fails, returns a
 * single failed outcome.
 */
async function acquire(
  context: ClientContext,
  { leader, partitions }: AcquireTarget,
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
  // The interrupt is repeated, since it may reach the broker before the poll that it should end.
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
          brokers.poll(address, ({ queues }) => queues.acquire(request, unchanged)),
        ),
    );
  } catch (error) {
    return [{ kind: "failed", failure: toFailure(error) }];
  } finally {
    isOver = true;
    stopWaiting?.removeEventListener("abort", interrupt);
  }
}
