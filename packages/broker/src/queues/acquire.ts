// Handles Acquire: locks jobs from the requested partitions, waits if there are none, applies the rate
// limit, and responds once the locks are durable or reserved.

import type { AcquiredJobs, AcquireRequest, Outcome } from "@varve/api";
import { acquireRecordsMax, ClusterError, failureOf, type PartitionId } from "@varve/model";
import { awaited, type Clock, type Task, turn } from "@varve/runtime";
import { type Allowance, Claim, type RemoteWait, rangeOf, takeShares } from "./claim.ts";
import { JobBatches } from "./job-batches.ts";
import { acquireBytesMax, acquireWaitMsMax } from "./limits.ts";
import type { LoadedQueue } from "./loaded-queue.ts";
import { failed } from "./outcomes.ts";
import { instant, type QueueContext } from "./queue-context.ts";
import { isStale, type QueueRegistry } from "./queue-registry.ts";
import { addUnused, noUnusedPermits } from "./throttle.ts";

/** A partition that could not be loaded has only an error. */
type Part = Claim | { readonly error: unknown };

interface Choice {
  /** A time before the first lock. */
  readonly chosenMs: number;
  /** What the jobs leave of the response's size limit. */
  readonly spareBytes: number;
  readonly jobs: number;
}

/** A request that may wait. After changing its deadline or aborting its signal, call `wake`. */
export interface Poll {
  /** Monotonic. May be Infinity. */
  deadlineMs: number;
  readonly signal: AbortSignal;
  /** Whether the member's locks now belong to a later request. */
  readonly isSuperseded: () => boolean;
  /** Set while it waits. */
  wake: (() => void) | undefined;
  /** It has its response. */
  isOver: boolean;
}

/** Reads with which one request looks for jobs of a higher priority. The next request continues. */
const lookAheadReadsMax = 64;
/** Members whose last retry is remembered, in case the network delivers an earlier request after it. */
const retriedMembersMax = 4_096;

export class Acquirer {
  readonly #context: QueueContext;
  readonly #clock: Clock;
  readonly #registry: QueueRegistry;
  /** The latest of each member. */
  readonly #polls = new Map<string, Poll>();
  /** The highest `retry` of each member, oldest first. */
  readonly #retries = new Map<string, number>();

  constructor(context: QueueContext, registry: QueueRegistry) {
    this.#context = context;
    this.#clock = context.broker.clock;
    this.#registry = registry;
  }

  *acquire(request: AcquireRequest, receivedMs: number, signal: AbortSignal): Task<Outcome<AcquiredJobs>[]> {
    const { groupId, memberId, partitions, maxRecords, maxWaitMs, retry = 0 } = request;
    const key = `${memberId.length} ${memberId}${groupId}`;
    if (partitions.length === 0 && maxRecords === 0) {
      const waiting = this.#polls.get(key);
      if (waiting !== undefined) waiting.deadlineMs = receivedMs;
      waiting?.wake?.();
      return [];
    }
    if (retry > (this.#retries.get(key) ?? 0)) this.#supersede(key, retry);
    const isSuperseded = () => retry < (this.#retries.get(key) ?? 0);
    const deadlineMs = receivedMs + Math.min(maxWaitMs, acquireWaitMsMax);
    const poll: Poll = { deadlineMs, signal, isSuperseded, wake: undefined, isOver: false };
    const wake = () => poll.wake?.();
    if (maxWaitMs > 0 && !isSuperseded()) this.#polls.set(key, poll);
    signal.addEventListener("abort", wake);
    try {
      return yield* this.serve(request, receivedMs, poll);
    } finally {
      signal.removeEventListener("abort", wake);
      if (this.#polls.get(key) === poll) this.#polls.delete(key);
    }
  }

  #supersede(key: string, retry: number): void {
    this.#retries.delete(key);
    this.#retries.set(key, retry);
    if (this.#retries.size > retriedMembersMax) this.#retries.delete(this.#retries.keys().next().value!);
    this.#polls.get(key)?.wake?.();
  }

  *serve(request: AcquireRequest, receivedMs: number, poll: Poll): Task<Outcome<AcquiredJobs>[]> {
    const { signal } = poll;
    const remoteWait: RemoteWait = {};
    for (let isRetry = false; ; isRetry = true) {
      const found = request.partitions.map((id) => this.#claim(request, id, poll, remoteWait));
      const parts = found.some((part) => part instanceof Promise)
        ? yield* awaited(Promise.all(found))
        : (found as Part[]);
      const claims = parts.filter((part) => part instanceof Claim);
      const { chosenMs, spareBytes, jobs } = yield* this.#choose(request, parts, claims, poll, signal);
      const isLimited = jobs > 0 && rateLimitOf(claims) >= 0;
      const isDenied = isLimited && !(yield* awaited(this.#applyRateLimit(claims, jobs, signal)));
      // An empty response needs a write to prove that the leader is current, unless the worker has withdrawn its credit.
      if (jobs === 0 ? poll.deadlineMs > 0 || request.maxWaitMs === 0 : !deliversUnstored(request, claims))
        for (const stored of claims.map((claim) => claim.commit())) yield stored;
      if (poll.isSuperseded())
        throw signal.reason ?? new ClusterError("INVALID_REQUEST", "the member has sent a later retry");
      // Settings arrive with a write. Jobs chosen under older ones could violate a new order, pause or limit.
      const isOutdated = claims.some(
        ({ queue, settings }) => settings !== undefined && settings !== queue.jobs.settings,
      );
      if (signal.aborted || isOutdated || isDenied || (!isRetry && parts.some(({ error }) => isStale(error)))) {
        for (const claim of claims) claim.withdraw();
        signal.throwIfAborted();
        continue;
      }
      const batches = new JobBatches(this.#context.broker.compression, request.storedCodecs ?? [], spareBytes);
      const waitedMs = Math.floor(chosenMs - receivedMs);
      const timeMs = Math.ceil(this.#clock.wallMs() - (this.#clock.monotonicMs() - chosenMs));
      return parts.map((part) =>
        part instanceof Claim && part.error === undefined
          ? outcomeOf(part, batches, request.lockMs, { waitedMs, timeMs })
          : failed(failureOf(part.error)),
      );
    }
  }

  #claim(request: AcquireRequest, id: PartitionId, poll: Poll, wait: RemoteWait): Part | Promise<Part> {
    const { groupId, from, ifOwner } = request;
    const queue = this.#registry.loaded(groupId, id, ifOwner);
    if (queue !== undefined) return this.#claimOf(queue, request, poll, wait);
    return this.#registry.get(groupId, id, from, ifOwner).then(
      (loaded) => this.#claimOf(loaded, request, poll, wait),
      (error) => ({ error }),
    );
  }

  #claimOf(queue: LoadedQueue, request: AcquireRequest, { isSuperseded }: Poll, wait: RemoteWait): Part {
    try {
      // Advancing first finds the locks that have expired since the queue's last tick.
      queue.jobs.times.noteUse(queue.advance());
      if (request.retry && !isSuperseded()) queue.jobs.returnAll(request.memberId, queue.advance());
      return new Claim(queue, request, this.#clock, isSuperseded, wait);
    } catch (error) {
      return { error };
    }
  }

  /** Returns once a partition has yielded a job, a suspect or an error, and closes the claims. */
  *#choose(
    request: AcquireRequest,
    parts: readonly Part[],
    claims: readonly Claim[],
    poll: Poll,
    signal: AbortSignal,
  ): Task<Choice> {
    try {
      for (;;) {
        const startMs = this.#clock.monotonicMs();
        if (signal.aborted || poll.isSuperseded()) return { chosenMs: startMs, spareBytes: 0, jobs: 0 };
        const limit = rateLimitOf(claims);
        const records = Math.min(request.maxRecords, acquireRecordsMax, limit < 0 ? acquireRecordsMax : limit);
        const bytes = Math.min(request.maxBytes, request.bytesMaxNow?.() ?? acquireBytesMax, acquireBytesMax);
        const allowance: Allowance = { records, bytes, taken: 0, reads: lookAheadReadsMax };
        yield* takeShares(claims, allowance);
        const isOver = claims.length === 0 || this.#clock.monotonicMs() >= poll.deadlineMs;
        const hasNews = parts.some(({ error }) => error !== undefined) || claims.some(({ hasSuspects }) => hasSuspects);
        if (allowance.taken > 0 || isOver || hasNews)
          return { chosenMs: startMs, spareBytes: allowance.bytes, jobs: allowance.taken };
        for (const { queue } of claims) queue.changed();
        yield claims.some((claim) => claim.hasWork) ? turn(this.#clock) : this.#wait(claims, poll, signal);
      }
    } finally {
      for (const claim of claims) claim.close();
    }
  }

  #wait(claims: readonly Claim[], poll: Poll, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal.aborted || poll.isSuperseded()) return resolve();
      const wake = () => {
        poll.wake = undefined;
        timer?.cancel();
        for (const { queue } of claims) queue.waiters.delete(wake);
        resolve();
      };
      const waitMs = poll.deadlineMs - this.#clock.monotonicMs();
      const timer = waitMs < Number.POSITIVE_INFINITY ? this.#clock.setTimer(waitMs, wake) : undefined;
      poll.wake = wake;
      for (const { queue, selection } of claims) queue.waiters.set(wake, selection.view);
    });
  }

  /**
   * Asks the coordinator for a permit per job, and gives back the jobs that get none.
   * @returns false if the limit allows no job now.
   */
  async #applyRateLimit(claims: readonly Claim[], wanted: number, signal: AbortSignal): Promise<boolean> {
    const { router } = this.#context;
    const { groupId } = claims[0]!.queue.place;
    const askedMs = this.#clock.monotonicMs();
    try {
      const permits = await router.toShard(router.shardOf(groupId), signal, (peer, within) => {
        const unused = claims.map(({ queue }) => queue.throttle.takeUnused()).reduce(addUnused, noUnusedPermits);
        return peer.takeQueuePermits(groupId, wanted, unused, within);
      });
      for (const claim of claims) {
        const { throttle, jobs } = claim.queue;
        claim.giveBack(permits.granted);
        const intervalMs = jobs.settings["share.rate.limit.interval.ms"];
        throttle.update(permits, claim.taken.map(rangeOf), intervalMs, askedMs, instant(this.#clock));
      }
      return permits.granted > 0;
    } catch (error) {
      for (const claim of claims) {
        claim.giveBack();
        claim.error ??= error;
      }
      return true;
    }
  }
}

/**
 * Only an SDK worker, which states its concurrency, may have reserved jobs. After a crash, later jobs overtake those
 * that were reserved and never delivered, and other callers rely on their order.
 */
function deliversUnstored(request: AcquireRequest, claims: readonly Claim[]): boolean {
  const { concurrency, lockMs, filter, jobsPerKey = 1 } = request;
  if (concurrency === undefined || (lockMs ?? filter) !== undefined || jobsPerKey > 1) return false;
  const covered = claims.map(({ queue, taken }) => taken.length === 0 || queue.deliversUnstored(taken));
  return !covered.includes(false);
}

/** -1 for none. The partitions differ only while a change reaches them. */
function rateLimitOf(claims: readonly Claim[]): number {
  return claims.reduce((limit, { queue }) => Math.max(limit, queue.jobs.settings["share.rate.limit.jobs"]), -1);
}

function outcomeOf(
  { queue, taken, hasSuspects }: Claim,
  batches: JobBatches,
  chosenLockMs: number | undefined,
  times: Pick<AcquiredJobs, "waitedMs" | "timeMs">,
): Outcome<AcquiredJobs> {
  taken.sort((one, other) => one.firstOffset - other.firstOffset);
  const records = taken.flatMap((run) => run.recordRuns);
  const chunks = batches.chunksOf(records, queue.place.leadership.leaderEpoch);
  queue.delivered(taken);
  const lockMs = chosenLockMs ?? queue.jobs.settings["share.record.lock.duration.ms"];
  const deliveryLimit = queue.jobs.settings["share.delivery.count.limit"];
  return { kind: "ok", value: { ranges: taken.map(rangeOf), chunks, lockMs, ...times, hasSuspects, deliveryLimit } };
}
