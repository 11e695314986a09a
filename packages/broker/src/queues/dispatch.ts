// Serves one grant of credit: locks jobs from its partitions as soon as there are any, applies the rate limit, and
// responds once the locks are durable or reserved.
//
//   start → choose ⇄ wait
//             ↓
//           store → respond, or start again

import type { AcquiredJobs, AcquireRequest, Outcome } from "@varve/api";
import { hashText, unknownOwner } from "@varve/coordinators";
import { acquireRecordsMax, ClusterError, failureOf, type PartitionId } from "@varve/model";
import { type Clock, runTask, type Timer } from "@varve/runtime";
import { type Allowance, Claim, isOpen, type RemoteWait, rangeOf, takeShares } from "./claim.ts";
import { JobBatches } from "./job-batches.ts";
import { acquireBytesMax } from "./limits.ts";
import type { LoadedQueue } from "./loaded-queue.ts";
import { failed } from "./outcomes.ts";
import { instant, type QueueContext } from "./queue-context.ts";
import { isStale, type QueueRegistry } from "./queue-registry.ts";
import type { TakenRun } from "./record-run.ts";
import { addUnused, noUnusedPermits } from "./throttle.ts";

/** A partition that could not be loaded has only an error. */
type Part = Claim | { readonly error: unknown };

/** The call or subscription that has granted the credit. After a change here, call `Dispatch.wake`. */
export interface Grantor {
  readonly signal: AbortSignal;
  /** Whether the member's locks now belong to a later request. */
  readonly isSuperseded: () => boolean;
  /** The member that has a hold, if any. */
  holderId?: string | undefined;
  /** The dispatch is about to settle, perhaps inside its constructor. */
  readonly ended?: (dispatch: Dispatch) => void;
}

/** Reads with which one request looks for jobs of a higher priority. The next request continues. */
const lookAheadReadsMax = 64;
const nextMicrotask = Promise.resolve();

export class Dispatch {
  readonly response: Promise<readonly Outcome<AcquiredJobs>[]>;
  /** `response` has settled. */
  isOver = false;
  readonly #context: QueueContext;
  readonly #clock: Clock;
  readonly #registry: QueueRegistry;
  readonly #request: AcquireRequest;
  readonly #grantor: Grantor;
  readonly #result = Promise.withResolvers<readonly Outcome<AcquiredJobs>[]>();
  readonly #receivedMs: number;
  readonly #remoteWait: RemoteWait = {};
  readonly #allowance: Allowance = { records: 0, bytes: 0, taken: 0, reads: 0 };
  readonly #deadlineMs: number;
  #parts: readonly Part[] = [];
  #claims: readonly Claim[] = [];
  /** A time before the first lock. */
  #chosenMs = 0;
  #isRetry = false;
  #isWaiting = false;
  #isInterrupted = false;
  #timer: Timer | undefined;
  /** What `#resume` runs. */
  #step: (this: Dispatch) => void = this.#start;

  /**
   * @param request its `maxWaitMs` may be Infinity.
   * @param ready must resolve first.
   */
  constructor(
    context: QueueContext,
    registry: QueueRegistry,
    request: AcquireRequest,
    grantor: Grantor,
    ready: Promise<void> | undefined,
  ) {
    this.#context = context;
    this.#clock = context.broker.clock;
    this.#registry = registry;
    this.#request = request;
    this.#grantor = grantor;
    this.response = this.#result.promise;
    this.#receivedMs = this.#clock.monotonicMs();
    this.#deadlineMs = this.#receivedMs + request.maxWaitMs;
    if (ready === undefined) this.#resume();
    else this.#after(ready, this.#start);
  }

  /** Withdraws the credit, unless there are jobs for it now. */
  interrupt(): void {
    this.#isInterrupted = true;
    this.wake();
  }

  /** Ends a wait. It looks for jobs once the caller has returned, since that may be changing a queue. */
  readonly wake = (): void => {
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.#timer?.cancel();
    for (let at = 0; at < this.#claims.length; at += 1) this.#claims[at]!.queue.waiters.delete(this.wake);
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
    for (const claim of this.#claims) claim.close();
    this.#end();
    this.#result.reject(error);
  }

  #start(): void {
    const found = this.#request.partitions.map(this.#claim, this);
    if (!found.some(isLoading)) return this.#open(found as Part[]);
    this.#after(
      Promise.all(found).then((parts) => (this.#parts = parts)),
      () => this.#open(this.#parts),
    );
  }

  #claim(id: PartitionId): Part | Promise<Part> {
    const { groupId, from, ifOwner } = this.#request;
    const queue = this.#registry.loaded(groupId, id, ifOwner);
    if (queue !== undefined) return this.#claimOf(queue);
    return this.#registry.get(groupId, id, from, ifOwner).then(this.#claimOf.bind(this), (error) => ({ error }));
  }

  #claimOf(queue: LoadedQueue): Part {
    const request = this.#request;
    const { isSuperseded } = this.#grantor;
    try {
      // Advancing first finds the locks that have expired since the queue's last tick.
      queue.jobs.times.noteUse(queue.advance());
      if (request.retry && !isSuperseded()) queue.jobs.returnAll(request.memberId, queue.advance());
      return new Claim(queue, request, this.#clock, isSuperseded, this.#remoteWait);
    } catch (error) {
      return { error };
    }
  }

  #open(parts: readonly Part[]): void {
    this.#parts = parts;
    this.#claims = parts.every(isClaim) ? parts : parts.filter(isClaim);
    this.#choose();
  }

  get #isCancelled(): boolean {
    return this.#grantor.signal.aborted || this.#grantor.isSuperseded();
  }

  #choose(): void {
    const allowance = this.#allowance;
    const request = this.#request;
    this.#chosenMs = this.#clock.monotonicMs();
    allowance.taken = 0;
    if (this.#isCancelled || !this.#claims.some(isOpen)) return this.#review();
    const limit = rateLimitOf(this.#claims);
    allowance.records = Math.min(request.maxRecords, acquireRecordsMax, limit < 0 ? acquireRecordsMax : limit);
    allowance.bytes = Math.min(request.maxBytes, request.bytesMaxNow?.() ?? acquireBytesMax, acquireBytesMax);
    allowance.reads = lookAheadReadsMax;
    const taking = runTask(takeShares(this.#claims, allowance));
    if (taking instanceof Promise) this.#after(taking, this.#review);
    else this.#review();
  }

  /** Goes on once a partition has yielded a job, a suspect or an error. */
  #review(): void {
    const claims = this.#claims;
    const hasNews = this.#allowance.taken > 0 || this.#parts.some(hasNewsOf) || claims.length === 0;
    const waitMs =
      hasNews || this.#isInterrupted || this.#isCancelled ? 0 : this.#deadlineMs - this.#clock.monotonicMs();
    if (waitMs <= 0) return this.#limitRate();
    for (let at = 0; at < claims.length; at += 1) claims[at]!.queue.changed();
    if (claims.some(isOpen)) {
      this.#step = this.#choose;
      return this.#clock.defer(this.#resume);
    }
    this.#isWaiting = true;
    this.#timer = waitMs < Number.POSITIVE_INFINITY ? this.#clock.setTimer(waitMs, this.wake) : undefined;
    for (let at = 0; at < claims.length; at += 1) claims[at]!.queue.waiters.set(this.wake, claims[at]!.selection);
  }

  #limitRate(): void {
    const { taken } = this.#allowance;
    for (let at = 0; at < this.#claims.length; at += 1) this.#claims[at]!.close();
    if (taken === 0 || rateLimitOf(this.#claims) < 0) return this.#store();
    this.#after(this.#applyRateLimit(taken), this.#store);
  }

  /** An empty response needs a write to prove that the leader is current, unless it only ends withdrawn standing credit. */
  #store(): void {
    const claims = this.#claims;
    const isUnwanted = this.#isInterrupted && this.#request.maxWaitMs === Number.POSITIVE_INFINITY;
    if (this.#allowance.taken === 0 ? isUnwanted : deliversUnstored(this.#request, claims, this.#grantor))
      return this.#respond();
    this.#after(
      claims.length === 1 ? claims[0]!.commit() : Promise.all(claims.map((claim) => claim.commit())),
      this.#respond,
    );
  }

  #respond(): void {
    const { signal, isSuperseded } = this.#grantor;
    const claims = this.#claims;
    if (isSuperseded()) throw signal.reason ?? new ClusterError("INVALID_REQUEST", "the member has sent a later retry");
    const isDenied = this.#allowance.taken > 0 && !claims.some(hasJobsOrError);
    if (signal.aborted || isDenied || claims.some(isOutdated) || (!this.#isRetry && this.#parts.some(hasStaleQueue))) {
      for (const claim of claims) claim.withdraw();
      signal.throwIfAborted();
      this.#isRetry = true;
      return this.#start();
    }
    const { storedCodecs = [], lockMs } = this.#request;
    const batches = new JobBatches(this.#context.broker.compression, storedCodecs, this.#allowance.bytes);
    const waitedMs = Math.floor(this.#chosenMs - this.#receivedMs);
    const timeMs = Math.ceil(this.#clock.wallMs() - (this.#clock.monotonicMs() - this.#chosenMs));
    const outcomes = this.#parts.map((part) =>
      isClaim(part) && part.error === undefined
        ? outcomeOf(part, batches, lockMs, waitedMs, timeMs)
        : failed(failureOf(part.error)),
    );
    this.#end();
    this.#result.resolve(outcomes);
  }

  /** A queue that woke it may still have the job, for other credit. */
  #end(): void {
    this.isOver = true;
    this.#grantor.ended?.(this);
    for (let at = 0; at < this.#claims.length; at += 1)
      if (this.#claims[at]!.taken.length === 0) this.#claims[at]!.queue.wakeNext();
  }

  /** Asks the coordinator for a permit per job, and gives back the jobs that get none. */
  async #applyRateLimit(wanted: number): Promise<void> {
    const { router } = this.#context;
    const { signal } = this.#grantor;
    const claims = this.#claims;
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
    } catch (error) {
      for (const claim of claims) {
        claim.giveBack();
        claim.error ??= error;
      }
    }
  }
}

function isClaim(part: Part): part is Claim {
  return part instanceof Claim;
}

function isLoading(part: Part | Promise<Part>): boolean {
  return part instanceof Promise;
}

function hasNewsOf(part: Part): boolean {
  return part.error !== undefined || (isClaim(part) && part.hasSuspects);
}

function hasJobsOrError({ taken, error }: Claim): boolean {
  return taken.length > 0 || error !== undefined;
}

function hasStaleQueue({ error }: Part): boolean {
  return isStale(error);
}

/** Settings arrive with a write. Jobs chosen under older ones could violate a new order, pause or limit. */
function isOutdated({ queue, settings }: Claim): boolean {
  return settings !== undefined && settings !== queue.jobs.settings;
}

/**
 * After a crash, later jobs overtake those that were reserved and never delivered. Only an SDK worker, which states its
 * concurrency, accepts that. A holder prevents it, since it tells the next leader which jobs it has.
 */
function deliversUnstored(request: AcquireRequest, claims: readonly Claim[], { holderId }: Grantor): boolean {
  const { memberId, concurrency, lockMs, filter, follows, jobsPerKey = 1 } = request;
  const isHolder = holderId === memberId;
  if ((concurrency === undefined && !isHolder) || (lockMs ?? filter ?? follows) !== undefined || jobsPerKey > 1)
    return false;
  const owner = isHolder ? hashText(memberId) : unknownOwner;
  let isCovered = true;
  for (let at = 0; at < claims.length; at += 1) {
    const { queue, taken } = claims[at]!;
    if (taken.length > 0 && !queue.deliversUnstored(taken, owner)) isCovered = false;
  }
  return isCovered;
}

/** -1 for none. The partitions differ only while a change reaches them. */
function rateLimitOf(claims: readonly Claim[]): number {
  let limit = -1;
  for (let at = 0; at < claims.length; at += 1)
    limit = Math.max(limit, claims[at]!.queue.jobs.settings["share.rate.limit.jobs"]);
  return limit;
}

function outcomeOf(
  { queue, taken, hasSuspects }: Claim,
  batches: JobBatches,
  chosenLockMs: number | undefined,
  waitedMs: number,
  timeMs: number,
): Outcome<AcquiredJobs> {
  if (taken.length > 1) taken.sort((one, other) => one.firstOffset - other.firstOffset);
  const records = taken.length === 1 ? taken[0]!.recordRuns : taken.flatMap(recordsOf);
  const chunks = records.length === 0 ? [] : batches.chunksOf(records, queue.place.leadership.leaderEpoch);
  queue.delivered(taken);
  const { settings } = queue.jobs;
  const lockMs = chosenLockMs ?? settings["share.record.lock.duration.ms"];
  const deliveryLimit = settings["share.delivery.count.limit"];
  return {
    kind: "ok",
    value: { ranges: taken.map(rangeOf), chunks, lockMs, waitedMs, timeMs, hasSuspects, deliveryLimit },
  };
}

function recordsOf({ recordRuns }: TakenRun): TakenRun["recordRuns"] {
  return recordRuns;
}
