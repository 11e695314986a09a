// Turns a demand for jobs into credit at the leaders of a queue. Leaders with a backlog share the demand. Each of
// the others has standing credit for all of it, so several may respond at once, and the surplus must go back.

import type { AcquiredJobs, AcquireRequest, JobSubscription, Outcome } from "@varve/api";
import { acquireRecordsMax, type ClusterError, failureOf } from "@varve/model";
import type { GatewayPorts } from "../options.ts";
import type { ReceivedJob } from "./held-job.ts";
import type { HeldJobs, JobTaker } from "./held-jobs.ts";
import { errorOf, isOutage, type LeaderLink } from "./leader-link.ts";

export type JobSelection = Pick<AcquireRequest, "filter" | "follows">;

export interface Demand {
  readonly jobs: number;
  readonly bytes: number;
  /** False if it wants only jobs that are there already. */
  readonly mayWait: boolean;
}

export interface JobSink {
  /** Call `pump` after it may have changed. */
  demand(): Demand;
  /**
   * It must settle each job.
   * @param isFull the response has used all its credit.
   * @param requeues `HeldJobs.requeues` when the credit was granted.
   */
  receive(jobs: readonly ReceivedJob[], isFull: boolean, requeues: number): void;
  /** After an outage the reader goes on by itself. @param failingMs for how long that leader has failed. */
  failed(error: ClusterError, failingMs: number): void;
}

interface Credit {
  readonly subscription: JobSubscription;
  readonly jobs: number;
  /** It stands until there are jobs. */
  readonly isStanding: boolean;
  isInterrupted: boolean;
}

interface LinkState {
  credit: Credit | undefined;
  /** The turn of this reader's last credit, and of the last one that found the partitions empty without waiting. */
  turn: number;
  emptyTurn: number;
  hasBacklog: boolean;
}

/** `whenEmpty` does without a leader that has failed for this long, if another one has responded. */
export const outageMs = 2_000;

export class JobReader implements JobTaker {
  readonly #held: HeldJobs;
  readonly #sink: JobSink;
  readonly #ports: GatewayPorts;
  readonly #states = new WeakMap<LeaderLink, LinkState>();
  #selection: JobSelection;
  #inFlight = 0;
  /** Calls of `whenEmpty`, oldest first. */
  #checks: { readonly afterTurn: number; readonly done: () => void }[] = [];
  #closed: PromiseWithResolvers<void> | undefined;

  constructor(ports: GatewayPorts, held: HeldJobs, sink: JobSink, selection: JobSelection) {
    this.#ports = ports;
    this.#held = held;
    this.#sink = sink;
    this.#selection = selection;
  }

  /** @param ifOwner the group's `share.owner`. */
  start(ifOwner: string): void {
    this.#held.ifOwner = ifOwner;
    this.#held.attach(this);
  }

  select(selection: JobSelection): void {
    this.#selection = selection;
    for (const link of this.#held.links) this.#interrupt(link);
    this.pump();
  }

  /** Calls `done` once credit that was granted after this call has found no job at any leader. @returns a way to cancel. */
  whenEmpty(done: () => void): () => void {
    const check = { afterTurn: this.#held.turn, done };
    this.#checks.push(check);
    return () => {
      this.#checks = this.#checks.filter((other) => other !== check);
    };
  }

  /** Resolves once no response is due. The jobs of the last ones go back to the queue. */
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
    const checkedTurn = this.#checks.at(-1)?.afterTurn ?? -1;
    let free = demand.jobs;
    let backlogs = 0;
    for (const link of links) {
      const { credit, hasBacklog } = this.#stateOf(link);
      if (credit !== undefined && !credit.isStanding) free -= credit.jobs;
      if (hasBacklog && link.ready.length > 0) backlogs += 1;
    }
    for (const link of links.length === 1 ? links : this.#inTurn(links)) {
      const state = this.#stateOf(link);
      const needsCheck = state.emptyTurn <= checkedTurn;
      if (state.credit !== undefined) {
        if (demand.jobs === 0 || needsCheck) this.#interrupt(link);
        continue;
      }
      if (link.ready.length === 0 || held.isRequeueingAt(link)) continue;
      // A released leader would ignore it, and send any job.
      if (link.needsRenewals && this.#selection.follows !== undefined) continue;
      const isStanding = demand.mayWait && !needsCheck && (links.length === 1 || !state.hasBacklog);
      const jobs = isStanding ? demand.jobs : Math.min(free, Math.ceil(demand.jobs / Math.max(1, backlogs)));
      if (jobs <= 0) continue;
      if (!isStanding) free -= jobs;
      state.credit = { subscription: link.subscription!, jobs, isStanding, isInterrupted: false };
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
      state = { credit: undefined, turn: link.turn, emptyTurn: 0, hasBacklog: true };
      this.#states.set(link, state);
    }
    return state;
  }

  /** The one that was asked longest ago first, so that no leader's jobs starve. */
  #inTurn(links: readonly LeaderLink[]): LeaderLink[] {
    return links.toSorted((one, other) => this.#stateOf(one).turn - this.#stateOf(other).turn);
  }

  #interrupt(link: LeaderLink): void {
    const { credit } = this.#stateOf(link);
    if (!credit?.isStanding || credit.isInterrupted) return;
    credit.isInterrupted = true;
    credit.subscription.interrupt();
  }

  async #acquire(link: LeaderLink, state: LinkState, credit: Credit, maxBytes: number): Promise<void> {
    const held = this.#held;
    const { groupId, memberId, ifOwner, requeues } = held;
    const { subscription, isStanding } = credit;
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
      maxWaitMs: isStanding ? Number.POSITIVE_INFINITY : 0,
    };
    const turn = ++held.turn;
    let jobs: ReceivedJob[] = [];
    let failure: ClusterError | undefined;
    let isUnread = false;
    state.turn = turn;
    link.turn = turn;
    this.#inFlight += 1;
    try {
      const outcomes: readonly Outcome<AcquiredJobs>[] = await subscription.acquire(request);
      // The next subscription has returned these jobs, or will.
      for (let at = 0; at < outcomes.length && link.subscription === subscription; at += 1) {
        const outcome = outcomes[at]!;
        if (outcome.kind === "failed") {
          if (failure === undefined || isOutage(failure)) failure = errorOf(outcome.failure);
        } else if (outcome.value.ranges.length > 0) {
          isUnread = true;
          const received = held.receive(link, request.partitions[at]!, outcome.value);
          isUnread = false;
          jobs = jobs.length === 0 ? received : jobs.concat(received);
        }
      }
    } catch (error) {
      failure = errorOf(failureOf(error));
    }
    state.credit = undefined;
    this.#inFlight -= 1;
    const isCurrent = link.subscription === subscription;
    if (isCurrent && failure === undefined) {
      link.failingSinceMs = undefined;
      state.hasBacklog = jobs.length >= request.maxRecords;
      if (jobs.length === 0 && !isStanding) state.emptyTurn = turn;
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
    const emptyTurn = Math.min(...(needed.length > 0 ? needed : links).map((link) => this.#stateOf(link).emptyTurn));
    while (this.#checks.length > 0 && this.#checks[0]!.afterTurn < emptyTurn) this.#checks.shift()!.done();
  }

  #failingMs({ failingSinceMs, ready }: LeaderLink): number {
    return failingSinceMs === undefined || ready.length > 0 ? 0 : this.#ports.clock.monotonicMs() - failingSinceMs;
  }
}
