// Serves one acquire request, which asks for one response with jobs.

import type { AcquiredJobs, AcquireRequest, Outcome } from "@varve/api";
import { hashText, unknownOwner } from "@varve/coordinators";
import { acquireRecordsMax, ClusterError, failureOf, invariant, type PartitionId } from "@varve/model";
import { type Clock, runTask, type Timer } from "@varve/runtime";
import { acquireBytesMax } from "../limits.ts";
import type { LoadedQueue } from "../loaded/loaded-queue.ts";
import { isStale, type QueueRegistry } from "../loaded/queue-registry.ts";
import type { QueueContext } from "../queue-context.ts";
import { failed } from "../routing/outcomes.ts";
import { acquireFairly, mayYield } from "./acquire-fairly.ts";
import { JobBatches } from "./job-batches.ts";
import { type AcquireBudget, PartitionAcquire, type RemoteWait, rangeOf } from "./partition-acquire.ts";
import { applyRateLimit, rateLimitOf } from "./rate-limit.ts";

/** One partition of an acquire request: the work on its queue, or the error that kept the queue from loading. */
type RequestedPartition = PartitionAcquire | { readonly error: unknown };

/**
 * The unary call or subscription that an acquire request came from. After aborting or superseding the request,
 * that caller must call `Dispatch.wake`.
 */
export interface CreditSource {
  readonly signal: AbortSignal;
  /**
   * Whether a retry or a new subscription has replaced this request. The request must then not lock or
   * unlock the member's jobs, which its replacement may have delivered.
   */
  readonly isSuperseded: () => boolean;
  /** The id of the member whose locks this subscription keeps from expiring, if any. */
  holderId?: string | undefined;
  /** Whether the broker is still applying the list, sent by this subscription, of the jobs that its member holds. */
  isListing?: boolean;
  /**
   * Called just before an acquire request's response resolves or rejects, which can happen inside the
   * `Dispatch` constructor.
   */
  readonly ended?: (dispatch: Dispatch) => void;
}

/** The most log reads that one acquire request spends looking for higher-priority jobs. The next request continues. */
const lookAheadReadsMax = 64;
const nextMicrotask = Promise.resolve();

/**
 * Serves one acquire request: locks jobs as soon as its partitions have any, and responds with their
 * records. It goes through these steps, one at a time:
 * 1. `#start` loads the queue of each partition.
 * 2. `#choose` locks jobs. Without any, the request waits until `wake`, and chooses again.
 * 3. `#limitRate` returns the jobs that exceed the queue's rate limit.
 * 4. `#store` waits until the locks are durable, unless the stored state already marks the jobs as
 *   possibly delivered. Otherwise the next leader could give the same jobs to a second worker.
 * 5. `#respond` settles `response`, or returns the jobs and starts over if they were chosen from
 *   outdated state.
 */
export class Dispatch {
  readonly response: Promise<readonly Outcome<AcquiredJobs>[]>;
  /**
   * Whether `response` has settled. Invariant: no job is locked afterwards, since no consumer would
   * receive it.
   */
  isOver = false;
  readonly #context: QueueContext;
  readonly #clock: Clock;
  readonly #registry: QueueRegistry;
  readonly #request: AcquireRequest;
  readonly #creditSource: CreditSource;
  readonly #result = Promise.withResolvers<readonly Outcome<AcquiredJobs>[]>();
  /**
   * Whether this acquire request ends when its member next reports the jobs that it holds, which a worker does
   * after it has given a request up. False for a member with `holderId`, whose new subscription closes its old
   * one, and for a request that is pipelined behind its own subscription's report.
   */
  readonly #endsAtListing: boolean;
  readonly #receivedMs: number;
  readonly #remoteWait: RemoteWait = {};
  readonly #budget: AcquireBudget = { records: 0, bytes: 0, acquired: 0, acquiredBytes: 0, reads: 0 };
  readonly #deadlineMs: number;
  #parts: readonly RequestedPartition[] = [];
  #acquires: readonly PartitionAcquire[] = [];
  /**
   * The monotonic time just before the response's jobs were locked. The consumer counts its lock time
   * from here.
   */
  #chosenMs = 0;
  #isRetry = false;
  #isWaiting = false;
  #isInterrupted = false;
  #timer: Timer | undefined;
  /** The method that continues serving the acquire request once its current wait is over. */
  #step: (this: Dispatch) => void = this.#start;

  /**
   * Starts serving the request.
   * @param request its `maxWaitMs` may be Infinity.
   * @param ready if set, work begins only after this promise resolves, as when the state topic is being
   *   created.
   */
  constructor(
    context: QueueContext,
    registry: QueueRegistry,
    request: AcquireRequest,
    creditSource: CreditSource,
    ready: Promise<void> | undefined,
  ) {
    this.#context = context;
    this.#clock = context.broker.clock;
    this.#registry = registry;
    this.#request = request;
    this.#creditSource = creditSource;
    this.#endsAtListing = creditSource.holderId === undefined && !creditSource.isListing;
    this.response = this.#result.promise;
    this.#receivedMs = this.#clock.monotonicMs();
    this.#deadlineMs = this.#receivedMs + request.maxWaitMs;
    if (ready === undefined) this.#resume();
    else this.#after(ready, this.#start);
  }

  /** Stops the request from waiting: it responds with the jobs that are available now, or with none. */
  interrupt(): void {
    this.#isInterrupted = true;
    this.wake();
  }

  /**
   * Makes a waiting request look for jobs again, in a microtask, since the caller may be in the middle of
   * a change.
   */
  readonly wake = (): void => {
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.#timer?.cancel();
    for (let at = 0; at < this.#acquires.length; at += 1) this.#acquires[at]!.queue.waiters.delete(this.wake);
    this.#step = this.#choose;
    void nextMicrotask.then(this.#resume);
  };

  readonly #resume = (): void => {
    try {
      this.#step();
    } catch (error) {
      this.#fail(error);
    }
  };

  #after(work: Promise<unknown>, step: (this: Dispatch) => void): void {
    this.#step = step;
    work.then(this.#resume, (error) => this.#fail(error));
  }

  #fail(error: unknown): void {
    for (const acquire of this.#acquires) acquire.close();
    this.#end();
    this.#result.reject(error);
  }

  #start(): void {
    const found = this.#request.partitions.map(this.#startPartition, this);
    if (!found.some(isLoading)) return this.#open(found as RequestedPartition[]);
    this.#after(
      Promise.all(found).then((parts) => (this.#parts = parts)),
      () => this.#open(this.#parts),
    );
  }

  #startPartition(id: PartitionId): RequestedPartition | Promise<RequestedPartition> {
    const { groupId, from, ifOwner } = this.#request;
    const queue = this.#registry.loaded(groupId, id, ifOwner);
    if (queue !== undefined) return this.#acquireFrom(queue);
    return this.#registry.get(groupId, id, from, ifOwner).then(this.#acquireFrom.bind(this), (error) => ({ error }));
  }

  #acquireFrom(queue: LoadedQueue): RequestedPartition {
    const request = this.#request;
    const { isSuperseded } = this.#creditSource;
    try {
      // Advancing first finds the locks that have expired since the queue's last tick.
      queue.jobs.times.noteUse(queue.advance());
      if (request.retry && !isSuperseded()) queue.jobs.members.returnAll(request.memberId, queue.advance());
      return new PartitionAcquire(queue, request, this.#clock, isSuperseded, this.#remoteWait);
    } catch (error) {
      return { error };
    }
  }

  #open(parts: readonly RequestedPartition[]): void {
    this.#parts = parts;
    this.#acquires = parts.every(isAcquire) ? parts : parts.filter(isAcquire);
    this.#choose();
  }

  get #isCancelled(): boolean {
    return this.#creditSource.signal.aborted || this.#creditSource.isSuperseded();
  }

  #choose(): void {
    invariant(!this.isOver, "an acquire request locks jobs after its response");
    const budget = this.#budget;
    const request = this.#request;
    this.#chosenMs = this.#clock.monotonicMs();
    budget.acquired = 0;
    budget.acquiredBytes = 0;
    const isGivenUp = this.#endsAtListing && this.#acquires.some(isAbandoned);
    this.#isInterrupted ||= isGivenUp;
    if (isGivenUp || this.#isCancelled || !this.#acquires.some(mayYield)) return this.#respondOrWait();
    const limit = rateLimitOf(this.#acquires);
    budget.records = Math.min(request.maxRecords, acquireRecordsMax, limit < 0 ? acquireRecordsMax : limit);
    budget.bytes = Math.min(request.maxBytes, request.bytesMaxNow?.() ?? acquireBytesMax, acquireBytesMax);
    budget.reads = lookAheadReadsMax;
    const acquiring = runTask(acquireFairly(this.#acquires, budget));
    if (acquiring instanceof Promise) this.#after(acquiring, this.#respondOrWait);
    else this.#respondOrWait();
  }

  /** Moves on to the response if there is something to report or the wait is over. Otherwise waits for jobs. */
  #respondOrWait(): void {
    const acquires = this.#acquires;
    const hasOutcome = this.#budget.acquired > 0 || this.#parts.some(hasErrorOrSuspects) || acquires.length === 0;
    const waitMs =
      hasOutcome || this.#isInterrupted || this.#isCancelled ? 0 : this.#deadlineMs - this.#clock.monotonicMs();
    if (waitMs <= 0) return this.#limitRate();
    for (let at = 0; at < acquires.length; at += 1) acquires[at]!.queue.changed();
    if (acquires.some(mayYield)) {
      this.#step = this.#choose;
      return this.#clock.defer(this.#resume);
    }
    this.#isWaiting = true;
    this.#timer = waitMs < Number.POSITIVE_INFINITY ? this.#clock.setTimer(waitMs, this.wake) : undefined;
    for (let at = 0; at < acquires.length; at += 1) acquires[at]!.queue.waiters.set(this.wake, acquires[at]!.selection);
  }

  #limitRate(): void {
    const { acquired } = this.#budget;
    for (let at = 0; at < this.#acquires.length; at += 1) this.#acquires[at]!.close();
    if (acquired === 0 || rateLimitOf(this.#acquires) < 0) return this.#store();
    this.#after(applyRateLimit(this.#context, this.#acquires, acquired, this.#creditSource.signal), this.#store);
  }

  /**
   * Stores the acquire request's new locks at the coordinator, and then responds. It responds at once
   * if the next leader would treat these jobs as locked anyway (see `Reservation`).
   *
   * A response without jobs waits for a write too. The write proves that this broker is still the
   * leader, so that a deposed leader cannot wrongly report an empty queue.
   */
  #store(): void {
    const acquires = this.#acquires;
    // If the consumer has withdrawn a request without a time limit, an empty response needs no write.
    const isUnwanted = this.#isInterrupted && this.#request.maxWaitMs === Number.POSITIVE_INFINITY;
    if (this.#budget.acquired === 0 ? isUnwanted : deliversUnstored(this.#request, acquires, this.#creditSource))
      return this.#respond();
    this.#after(
      acquires.length === 1 ? acquires[0]!.commit() : Promise.all(acquires.map((acquire) => acquire.commit())),
      this.#respond,
    );
  }

  #respond(): void {
    const { signal, isSuperseded } = this.#creditSource;
    const acquires = this.#acquires;
    if (isSuperseded()) throw signal.reason ?? new ClusterError("INVALID_REQUEST", "the member has sent a later retry");
    const isDenied = this.#budget.acquired > 0 && !acquires.some(hasJobsOrError);
    if (
      signal.aborted ||
      isDenied ||
      acquires.some(isOutdated) ||
      (!this.#isRetry && this.#parts.some(hasStaleQueue) && !acquires.some(mayHaveStoredLocks))
    ) {
      for (const acquire of acquires) acquire.withdraw();
      signal.throwIfAborted();
      this.#isRetry = true;
      return this.#start();
    }
    const { storedCodecs = [], lockMs, splitsBatches } = this.#request;
    const batches = new JobBatches(this.#context.broker.compression, storedCodecs, this.#budget.bytes, splitsBatches);
    const waitedMs = Math.floor(this.#chosenMs - this.#receivedMs);
    const timeMs = Math.ceil(this.#clock.wallMs() - (this.#clock.monotonicMs() - this.#chosenMs));
    const outcomes = this.#parts.map((part) =>
      isAcquire(part) && part.error === undefined
        ? outcomeOf(part, batches, lockMs, waitedMs, timeMs)
        : failed(failureOf(part.error)),
    );
    this.#end();
    this.#result.resolve(outcomes);
  }

  /**
   * Marks the acquire request as over. A partition that gave this request nothing may still have a job
   * for another, so the next request that waits there is woken.
   */
  #end(): void {
    this.isOver = true;
    this.#creditSource.ended?.(this);
    for (let at = 0; at < this.#acquires.length; at += 1) {
      const acquire = this.#acquires[at]!;
      acquire.releaseRecords();
      if (acquire.acquired.length === 0) acquire.queue.wakeNext();
    }
  }
}

function isAcquire(part: RequestedPartition): part is PartitionAcquire {
  return part instanceof PartitionAcquire;
}

function isLoading(part: RequestedPartition | Promise<RequestedPartition>): boolean {
  return part instanceof Promise;
}

function hasErrorOrSuspects(part: RequestedPartition): boolean {
  return part.error !== undefined || (isAcquire(part) && part.hasSuspects);
}

function hasJobsOrError({ acquired, error }: PartitionAcquire): boolean {
  return acquired.length > 0 || error !== undefined;
}

function isAbandoned(acquire: PartitionAcquire): boolean {
  return acquire.isAbandoned;
}

/**
 * Whether a failed acquire request may still have stored its locks. A new coordinator rejects a write that its
 * predecessor has stored, so the reloaded queue may have them. The member must get the error, since only then does
 * it ask for its lost jobs to be freed.
 */
function mayHaveStoredLocks({ error, acquired }: PartitionAcquire): boolean {
  return error !== undefined && acquired.length > 0;
}

function hasStaleQueue({ error }: RequestedPartition): boolean {
  return isStale(error);
}

/**
 * Whether the queue's settings have changed since an acquire request chose its jobs. That can happen
 * while the locks are being stored, because the coordinator's response carries the current settings.
 * The chosen jobs could then violate a new order, pause or limit.
 */
function isOutdated({ queue, settings }: PartitionAcquire): boolean {
  return settings !== undefined && settings !== queue.jobs.settings;
}

/**
 * Decides whether an acquire response may be sent before its locks are stored, which saves latency.
 * Each queue that agrees records its jobs as delivered (see `Reservation`).
 *
 * After a crash, the next leader cannot tell which jobs went out this way. It locks all that may have,
 * so later jobs overtake those that did not. Only two kinds of consumer therefore qualify. An SDK
 * worker tolerates the reordering. A member whose locks last as long as its connection (`holderId`)
 * avoids it by telling the next leader which jobs it has.
 */
function deliversUnstored(
  request: AcquireRequest,
  acquires: readonly PartitionAcquire[],
  { holderId }: CreditSource,
): boolean {
  const { memberId, concurrency, lockMs, filter, follows, jobsPerKey = 1 } = request;
  const isHolder = holderId === memberId;
  if ((concurrency === undefined && !isHolder) || (lockMs ?? filter ?? follows) !== undefined || jobsPerKey > 1)
    return false;
  const owner = isHolder ? hashText(memberId) : unknownOwner;
  let isCovered = true;
  for (let at = 0; at < acquires.length; at += 1) {
    const { queue, acquired } = acquires[at]!;
    if (acquired.length > 0 && !queue.deliversUnstored(acquired, owner)) isCovered = false;
  }
  return isCovered;
}

function outcomeOf(
  { queue, acquired, hasSuspects }: PartitionAcquire,
  batches: JobBatches,
  chosenLockMs: number | undefined,
  waitedMs: number,
  timeMs: number,
): Outcome<AcquiredJobs> {
  if (acquired.length > 1) acquired.sort((one, other) => one.firstOffset - other.firstOffset);
  const chunks = batches.chunksOf(acquired, queue.place.leadership.leaderEpoch);
  queue.delivered(acquired);
  const { settings } = queue.jobs;
  const lockMs = chosenLockMs ?? settings["share.record.lock.duration.ms"];
  const deliveryLimit = settings["share.delivery.count.limit"];
  return {
    kind: "ok",
    value: { ranges: acquired.map(rangeOf), chunks, lockMs, waitedMs, timeMs, hasSuspects, deliveryLimit },
  };
}
