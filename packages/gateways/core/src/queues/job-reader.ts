// Requests jobs from the leaders of a queue, as many as are wanted. Leaders with a backlog share the demand. Each
// of the others gets a long poll for all of it, so several may respond at once, and the surplus must go back.

import type { AcquiredJobs, AcquireRequest, JobSubscription, Outcome } from "@varve/api";
import { acquireRecordsMax, type ClusterError, errorOf, failureOf, invariant } from "@varve/model";
import { isLeased, release } from "@varve/runtime";
import type { GatewayPorts } from "../options.ts";
import type { ReceivedJob } from "./held-job.ts";
import type { AttachedReader, HeldJobs } from "./held-jobs.ts";
import { isOutage, type LeaderLink } from "./leader-link.ts";

export type JobSelection = Pick<AcquireRequest, "filter" | "follows">;

export interface Demand {
  readonly jobs: number;
  readonly bytes: number;
  /** Whether a request may wait at the leader for new jobs. If false, only jobs that are ready now are wanted. */
  readonly mayWait: boolean;
}

export interface JobSink {
  /** How many jobs and bytes this receiver of jobs wants now. Call `JobReader.pump` whenever that may have changed. */
  demand(): Demand;
  /**
   * Receives the jobs of one acquire response. Each of them must later be acknowledged.
   * @param isFull whether the response has as many jobs as were requested.
   * @param requeues how many jobs the node had requeued when the request was sent. If `HeldJobs.requeues` is
   * higher now, these jobs may overtake a requeued one.
   */
  receive(jobs: readonly ReceivedJob[], isFull: boolean, requeues: number): void;
  /**
   * Reports a failure to acquire jobs. After a retriable error, the reader retries by itself.
   * @param failingMs for how many milliseconds the leader in question has been failing.
   */
  failed(error: ClusterError, failingMs: number): void;
}

interface Credit {
  readonly subscription: JobSubscription;
  readonly jobs: number;
  /** Whether the request waits at the leader until there are jobs, instead of returning at once. */
  readonly waitsForJobs: boolean;
  isInterrupted: boolean;
}

interface LinkState {
  /**
   * The request for jobs that is in flight at this leader. Invariant: a reader has at most one per leader, or
   * it would lock jobs twice for the same demand.
   */
  credit: Credit | undefined;
  /** The sequence number of this reader's latest request for jobs at this leader. */
  grantNumber: number;
  /**
   * The sequence number of the latest acquire request that found the queue empty at this leader. Only
   * requests that return at once count, not long polls.
   */
  emptyGrant: number;
  hasBacklog: boolean;
}

/**
 * How long a leader must fail before it counts as down. A check for an empty queue then skips it, unless all
 * are down.
 */
export const outageMs = 2_000;

/**
 * Acquires jobs from a queue's partition leaders, and passes them to a `JobSink`, as many as that asks
 * for. It reads from `start` until `close`. Requests may still be in flight after `close`; the reader
 * requeues their jobs, which would otherwise stay locked without a consumer.
 */
export class JobReader implements AttachedReader {
  readonly #held: HeldJobs;
  readonly #sink: JobSink;
  readonly #ports: GatewayPorts;
  readonly #states = new WeakMap<LeaderLink, LinkState>();
  #selection: JobSelection;
  #inFlight = 0;
  /**
   * The callers of `whenEmpty` that wait for the queue to be found empty, oldest first. `afterGrant` is
   * the sequence number of the last acquire request sent before the call. Only later requests count,
   * since an earlier one could have missed a job.
   */
  #checks: { readonly afterGrant: number; readonly done: () => void }[] = [];
  #closed: PromiseWithResolvers<void> | undefined;

  constructor(ports: GatewayPorts, held: HeldJobs, sink: JobSink, selection: JobSelection) {
    this.#ports = ports;
    this.#held = held;
    this.#sink = sink;
    this.#selection = selection;
  }

  /**
   * Starts to acquire jobs.
   * @param ifOwner the id of the gateway queue. Requests fail if the share group's `share.owner`
   *   setting names another queue.
   */
  start(ifOwner: string): void {
    this.#held.ifOwner = ifOwner;
    this.#held.attach(this);
  }

  select(selection: JobSelection): void {
    this.#selection = selection;
    for (const link of this.#held.links) this.#interrupt(link);
    this.pump();
  }

  /**
   * Calls `done` once requests sent after this call have found the queue empty at every leader that is up.
   * @returns a function that cancels the wait.
   */
  whenEmpty(done: () => void): () => void {
    const check = { afterGrant: this.#held.grantNumber, done };
    this.#checks.push(check);
    return () => {
      this.#checks = this.#checks.filter((other) => other !== check);
    };
  }

  /** Stops acquiring, and resolves once no request is in flight. Jobs that still arrive go back to the queue. */
  close(): Promise<void> {
    this.#closed ??= Promise.withResolvers();
    this.#checks = [];
    this.pump();
    return this.#closed.promise;
  }

  pump(): void {
    const held = this.#held;
    const { links } = held;
    if (this.#closed !== undefined) {
      for (const link of links) this.#interrupt(link);
      if (this.#inFlight > 0) return;
      held.detach(this);
      return this.#closed.resolve();
    }
    const demand = this.#sink.demand();
    const checkedGrant = this.#checks.at(-1)?.afterGrant ?? -1;
    let free = demand.jobs;
    let backlogs = 0;
    for (const link of links) {
      const { credit, hasBacklog } = this.#stateOf(link);
      if (credit !== undefined && !credit.waitsForJobs) free -= credit.jobs;
      if (hasBacklog && link.ready.length > 0) backlogs += 1;
    }
    for (const link of links.length === 1 ? links : this.#leastRecentFirst(links)) {
      const state = this.#stateOf(link);
      const needsCheck = state.emptyGrant <= checkedGrant;
      if (state.credit !== undefined) {
        if (demand.jobs === 0 || needsCheck) this.#interrupt(link);
        continue;
      }
      if (link.ready.length === 0 || held.isRequeueingAt(link)) continue;
      const waitsForJobs = demand.mayWait && !needsCheck && (links.length === 1 || !state.hasBacklog);
      const jobs = waitsForJobs ? demand.jobs : Math.min(free, Math.ceil(demand.jobs / Math.max(1, backlogs)));
      if (jobs <= 0) continue;
      if (!waitsForJobs) free -= jobs;
      state.credit = { subscription: link.subscription!, jobs, waitsForJobs, isInterrupted: false };
      void this.#acquire(link, state, state.credit, demand.bytes);
    }
  }

  failed(link: LeaderLink | undefined, error: ClusterError): void {
    if (this.#closed !== undefined) return;
    if (link !== undefined) this.#endChecks();
    this.#sink.failed(error, link === undefined ? Number.POSITIVE_INFINITY : this.#failingMs(link));
  }

  #stateOf(link: LeaderLink): LinkState {
    let state = this.#states.get(link);
    if (state === undefined) {
      state = { credit: undefined, grantNumber: link.grantNumber, emptyGrant: 0, hasBacklog: true };
      this.#states.set(link, state);
    }
    return state;
  }

  /**
   * Sorts the subscriptions at a queue's leaders so that the leader least recently asked for jobs comes first, and
   * no leader's jobs starve.
   */
  #leastRecentFirst(links: readonly LeaderLink[]): LeaderLink[] {
    return links.toSorted((one, other) => this.#stateOf(one).grantNumber - this.#stateOf(other).grantNumber);
  }

  #interrupt(link: LeaderLink): void {
    const { credit } = this.#stateOf(link);
    if (!credit?.waitsForJobs || credit.isInterrupted) return;
    credit.isInterrupted = true;
    credit.subscription.interrupt();
  }

  async #acquire(link: LeaderLink, state: LinkState, credit: Credit, maxBytes: number): Promise<void> {
    const held = this.#held;
    const { groupId, memberId, ifOwner, requeues } = held;
    const { subscription, waitsForJobs } = credit;
    const request: AcquireRequest = {
      groupId,
      memberId,
      ifOwner,
      from: "earliest",
      partitions: link.ready,
      filter: this.#selection.filter,
      follows: this.#selection.follows,
      storedCodecs: held.decoding.storedCodecsOf(this.#ports.compression),
      maxRecords: Math.min(credit.jobs, acquireRecordsMax),
      maxBytes,
      maxWaitMs: waitsForJobs ? Number.POSITIVE_INFINITY : 0,
    };
    const grantNumber = ++held.grantNumber;
    let jobs: ReceivedJob[] = [];
    let failure: ClusterError | undefined;
    let isUnread = false;
    state.grantNumber = grantNumber;
    link.grantNumber = grantNumber;
    this.#inFlight += 1;
    try {
      const outcomes: readonly Outcome<AcquiredJobs>[] = await subscription.acquire(request);
      // If the subscription was replaced meanwhile, the new one has requeued these jobs, or will.
      for (let at = 0; at < outcomes.length && link.subscription === subscription; at += 1) {
        const outcome = outcomes[at]!;
        if (outcome.kind === "failed") {
          if (failure === undefined || isOutage(failure)) failure = errorOf(outcome.failure);
        } else if (outcome.value.ranges.length > 0) {
          isUnread = true;
          const chunks = outcome.value.chunks.map(copyOutOfPool);
          const received = held.receive(request.partitions[at]!, { ...outcome.value, chunks });
          isUnread = false;
          jobs = jobs.length === 0 ? received : jobs.concat(received);
        }
      }
    } catch (error) {
      failure = errorOf(failureOf(error));
    }
    invariant(state.credit === credit, "a reader has one request in flight per leader");
    state.credit = undefined;
    this.#inFlight -= 1;
    const isCurrent = link.subscription === subscription;
    if (isCurrent && failure === undefined) {
      link.failingSinceMs = undefined;
      state.hasBacklog = jobs.length >= request.maxRecords;
      if (jobs.length === 0 && !waitsForJobs) state.emptyGrant = grantNumber;
    }
    if (this.#closed !== undefined) for (const { location } of jobs) held.settle(location, "return");
    else if (isCurrent) this.#sink.receive(held.decoding.byPriority(jobs), jobs.length >= request.maxRecords, requeues);
    if (failure !== undefined && (isOutage(failure) || isUnread)) link.fail(subscription, failure);
    else if (failure !== undefined && isCurrent) this.failed(link, failure);
    if (this.#checks.length > 0) this.#endChecks();
    this.pump();
  }

  #endChecks(): void {
    const { links } = this.#held;
    const needed = links.filter((link) => this.#failingMs(link) < outageMs);
    const emptyGrant = Math.min(...(needed.length > 0 ? needed : links).map((link) => this.#stateOf(link).emptyGrant));
    while (this.#checks.length > 0 && this.#checks[0]!.afterGrant < emptyGrant) this.#checks.shift()!.done();
  }

  #failingMs({ failingSinceMs, ready }: LeaderLink): number {
    return failingSinceMs === undefined || ready.length > 0 ? 0 : this.#ports.clock.monotonicMs() - failingSinceMs;
  }
}

/**
 * Copies fetched bytes out of a pooled buffer, and returns the buffer to the pool. A gateway may keep
 * a job's bytes for any length of time, so without the copy the buffer could never be reused.
 */
function copyOutOfPool(chunk: Uint8Array): Uint8Array {
  if (!isLeased(chunk)) return chunk;
  // A cheap young-generation collection frees the copy. The pooled buffer would usually need a full one.
  const copy = new Uint8Array(chunk);
  release(chunk);
  return copy;
}
