// The controller's event loop. Queued requests are decided in order against the accepted
// (uncommitted) state, appended as one batch, and completed on commit. A batch without records
// waits for a majority to confirm leadership instead.

import { lostLeadershipMessage } from "@varve/api";
import { isSlowToReplay, type MetadataRecord } from "@varve/metadata";
import { ClusterError, InvariantError, type Steps } from "@varve/model";
import { type Clock, stepBudgetMs, TimeSlicer, turn } from "@varve/runtime";
import { type Decide, decideInSteps } from "./decide/decision.ts";
import { encodeInSteps } from "./encode-in-steps.ts";
import { batchRecordsMax, waitingRequestsMax } from "./limits.ts";
import type {
  Leadership,
  LogEntry,
  LogSnapshot,
  MetadataLog,
  MetadataLogListener,
  ProposalOutcome,
} from "./metadata-log.ts";
import type { Quorum } from "./quorum/quorum.ts";
import { replayInSteps } from "./replay-in-steps.ts";
import type { StateMachine } from "./state-machine.ts";
import { type Submission, submission } from "./submission.ts";

/**
 * A controller decision with more metadata records than this is the last of its write batch, and is applied to the
 * metadata in time slices.
 */
const recordsInOneStepMax = 2_000;

export interface DecisionLoopEvents {
  /** Called when the committed state has changed. `entry` is undefined if a snapshot replaced it. */
  committed(entry: LogEntry | undefined): void;
  leadership(leadership: Leadership): void;
  /** Reports the time from a batch's append to its commit. */
  batchCommitted(durationMs: number): void;
}

interface DecidedRequest {
  readonly request: Submission;
  /** Whether the request may have produced records. If not, a failed batch leaves no doubt about its outcome. */
  readonly isWriting: boolean;
}

/** Controller requests that are decided together, and appended to the metadata log in one write. */
interface Batch {
  readonly requests: readonly DecidedRequest[];
  /** One log entry per decision that has records. */
  readonly entries: (readonly MetadataRecord[])[];
  /**
   * The generator that finishes deciding the batch's last request, if that took longer than the event loop's time
   * budget.
   */
  readonly undecided: Steps<readonly MetadataRecord[]> | undefined;
  /**
   * Whether the batch's last entry is too large to have been applied to the metadata image yet, so that `write`
   * must do that in time slices.
   */
  endsUnaccepted: boolean;
  /** Whether the batch's entries may be in the Raft log, so that a later leader could commit them. */
  isProposed: boolean;
}

type DecisionLog = MetadataLog & Pick<Quorum, "committedIndex">;

export class DecisionLoop implements MetadataLogListener {
  private readonly log: DecisionLog;
  private readonly state: StateMachine;
  private readonly clock: Clock;
  private readonly events: DecisionLoopEvents;
  private readonly waiting: Submission[] = [];
  private inFlight: Batch | undefined;
  private running: Promise<void> | undefined;
  private current: Leadership = { kind: "follower", term: 0, leader: undefined };
  private readonly lifetime = new AbortController();

  constructor(log: DecisionLog, state: StateMachine, clock: Clock, events: DecisionLoopEvents) {
    this.log = log;
    this.state = state;
    this.clock = clock;
    this.events = events;
  }

  get leader(): Leadership {
    return this.current;
  }

  get committedIndex(): number {
    return this.state.committedIndex;
  }

  get waitingCount(): number {
    return this.waiting.length;
  }

  /**
   * Queues a controller operation, and resolves to its response once its records are committed. Operations run in
   * call order.
   * @throws {ClusterError} from `decide`; NOT_CONTROLLER if nothing was written; REQUEST_TIMED_OUT if leadership
   * was lost and the outcome is unknown; THROTTLING_QUOTA_EXCEEDED; the signal's reason.
   */
  async submit<Response>(decide: Decide<Response>, signal: AbortSignal): Promise<Response> {
    signal.throwIfAborted();
    this.requireActive();
    if (this.waiting.length >= waitingRequestsMax) {
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `${waitingRequestsMax} requests are queued at the controller, which is the limit`,
      );
    }
    const { submission: request, response } = submission(decide, signal);
    this.waiting.push(request);
    this.run();
    return response;
  }

  /**
   * Runs a controller operation against the committed metadata, and responds at once if it quickly finds nothing
   * to write. If not, it queues the operation with `submit`.
   */
  async readOrSubmit<Response>(decide: Decide<Response>, signal: AbortSignal): Promise<Response> {
    signal.throwIfAborted();
    this.requireActive();
    const first = decideInSteps(decide, this.state.committed).next();
    return first.done && first.value.records.length === 0 ? first.value.response : this.submit(decide, signal);
  }

  /**
   * Throws unless this controller is the active one.
   * @throws {ClusterError} NOT_CONTROLLER
   */
  requireActive(): void {
    if (this.lifetime.signal.aborted) throw notController("it is shutting down");
    if (this.current.kind !== "leader") throw notController(describe(this.current));
  }

  /** Rejects queued requests with NOT_CONTROLLER and waits for the batch in flight. */
  async close(): Promise<void> {
    this.lifetime.abort();
    this.failWaiting("it is shutting down");
    await this.running;
  }

  async snapshot(snapshot: LogSnapshot): Promise<void> {
    this.abortBatch();
    await this.state.install(snapshot, this.clock);
    this.events.committed(undefined);
  }

  isSlow(entry: LogEntry): boolean {
    return this.state.isSlow(entry);
  }

  prepare(entry: LogEntry): Promise<void> {
    return this.state.prepare(entry, this.clock);
  }

  committed(entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      this.state.commit(entry);
      this.events.committed(entry);
    }
  }

  leadership(leadership: Leadership): void {
    this.current = leadership;
    this.abortBatch();
    if (leadership.kind !== "leader") this.failWaiting(describe(leadership));
    this.events.leadership(leadership);
  }

  private run(): void {
    this.running ??= this.appendWaiting().finally(() => {
      this.running = undefined;
      if (this.current.kind === "leader" && this.waiting.length > 0) this.run();
    });
  }

  private async appendWaiting(): Promise<void> {
    // Let requests submitted in the same tick share a batch.
    await Promise.resolve();
    while (this.current.kind === "leader" && this.waiting.length > 0)
      await this.append(this.decideWaiting(this.current.term), this.current.term);
  }

  /**
   * Decides queued requests in order, and collects them into one batch. It takes at least one, and stops at the
   * event loop's time budget, since even read-only requests block the loop.
   */
  private decideWaiting(term: number): Batch {
    const stepEndMs = this.clock.monotonicMs() + stepBudgetMs;
    const requests: DecidedRequest[] = [];
    const entries: (readonly MetadataRecord[])[] = [];
    let recordCount = 0;
    let endsUnaccepted = false;
    while (recordCount < batchRecordsMax && (requests.length === 0 || this.clock.monotonicMs() < stepEndMs)) {
      const next = this.waiting.shift();
      if (next === undefined) break;
      if (next.isAbandoned) continue;
      const steps = next.decide(this.state.accepted);
      let step = steps.next();
      while (!step.done && this.clock.monotonicMs() < stepEndMs) step = steps.next();
      if (!step.done) {
        requests.push({ request: next, isWriting: true });
        return { requests, entries, undecided: steps, endsUnaccepted, isProposed: false };
      }
      const records = step.value;
      requests.push({ request: next, isWriting: records.length > 0 });
      if (records.length === 0) continue;
      entries.push(records);
      endsUnaccepted =
        records.length > recordsInOneStepMax || records.some((record) => isSlowToReplay(this.state.accepted, record));
      if (endsUnaccepted) break;
      this.state.accept(records, term);
      recordCount += records.length;
    }
    return { requests, entries, undecided: undefined, endsUnaccepted, isProposed: false };
  }

  private async append(batch: Batch, term: number): Promise<void> {
    if (batch.requests.length === 0) return;
    this.inFlight = batch;
    if (batch.undecided !== undefined) {
      const records = await new TimeSlicer(this.clock).finish(batch.undecided);
      if (this.inFlight !== batch) return;
      batch.endsUnaccepted = records.length > 0;
      if (records.length > 0) batch.entries.push(records);
    }
    const outcome = batch.entries.length > 0 ? await this.write(batch, term) : await this.confirmLeadership();
    if (this.inFlight !== batch) return;
    if (outcome !== "committed") return this.abortBatch();
    this.inFlight = undefined;
    for (const { request } of batch.requests) request.respond();
  }

  private async write(batch: Batch, term: number): Promise<ProposalOutcome> {
    const last = batch.entries.at(-1)!;
    if (batch.endsUnaccepted) {
      const { after } = await replayInSteps(this.state.accepted, last, this.clock);
      if (this.inFlight !== batch) return "refused";
      this.state.accept(last, term, after);
    }
    const payloads: Uint8Array[] = [];
    for (const records of batch.entries)
      payloads.push(...(await encodeInSteps(records, Number.POSITIVE_INFINITY, this.clock)));
    // The batch was aborted during encoding, and its requests have already failed.
    if (this.inFlight !== batch) return "refused";
    const startMs = this.clock.monotonicMs();
    batch.isProposed = true;
    const outcome = await lostWhenItFails(this.log.propose(payloads, term));
    batch.isProposed = outcome !== "refused";
    if (outcome === "committed") this.events.batchCommitted(this.clock.monotonicMs() - startMs);
    return outcome;
  }

  /** Confirms leadership: a newer leader may have committed changes that make the responses stale. */
  private async confirmLeadership(): Promise<ProposalOutcome> {
    // A sole controller confirms without I/O, so yield to avoid starving the event loop.
    await turn(this.clock);
    return lostWhenItFails(this.log.committedIndex(this.lifetime.signal).then(() => "committed"));
  }

  /** Reverts to the committed state and fails the batch in flight. */
  private abortBatch(): void {
    const batch = this.inFlight;
    this.inFlight = undefined;
    this.state.revertToCommitted();
    for (const { request, isWriting } of batch?.requests ?? []) {
      request.fail(
        isWriting && batch?.isProposed ? outcomeUnknown() : notController("it lost leadership or is transferring it"),
      );
    }
  }

  private failWaiting(why: string): void {
    for (const request of this.waiting.splice(0)) request.fail(notController(why));
  }
}

async function lostWhenItFails(outcome: Promise<ProposalOutcome>): Promise<ProposalOutcome> {
  try {
    return await outcome;
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    // Leadership was lost, or storage failed (which the log reports). The outcome is unknown.
    return "lost";
  }
}

function notController(why: string): ClusterError {
  return new ClusterError("NOT_CONTROLLER", `this controller is not active: ${why}`);
}

function outcomeUnknown(): ClusterError {
  return new ClusterError("REQUEST_TIMED_OUT", lostLeadershipMessage);
}

function describe(leadership: Leadership): string {
  switch (leadership.kind) {
    case "leader":
      return "it was only just elected";
    case "follower":
      return leadership.leader === undefined ? "no leader is elected" : `node ${leadership.leader} is the leader`;
    case "stopped":
      return `its storage failed (${leadership.error.message})`;
  }
}
