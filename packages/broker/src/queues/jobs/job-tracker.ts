// A partition leader's part in tracked jobs, whose outcomes the coordinator keeps for lookups.

import type { JobChange, JobClaim, JobEnding, JobEntry, JobIdHash, JobReport, QueueProblem } from "@varve/api";
import { jobIdHasher, type LastDelivery, type NewJob } from "@varve/coordinators";
import { appendJobLog, failureOf, jobClaimsMax, jobIdBytesMax, type Offset, queueHeaders } from "@varve/model";
import { redriveMarkOf } from "@varve/record";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import type { JobMention } from "../records/cancel-records.ts";
import type { RecordRun } from "../records/record-run.ts";

export interface JobTrackerOptions {
  readonly stateEpoch: number;
  /** Resolves when all changes to the queue so far are stored. */
  commit(): Promise<void>;
  unload(reason: unknown): void;
}

/** How long a leader reads no records after its coordinator had no space for more job ids. */
const blockedMs = 1_000;
/**
 * How long the queue's status reports that the coordinator had no space for job ids. This outlasts the
 * next retry.
 */
const problemMs = 30_000;
const noBytes = new Uint8Array(0);
const digitOne = 0x31;

/**
 * How many jobs that have no id, but whose outcomes the coordinator must keep, a leader reads before it
 * asks whether the coordinator has memory for more.
 */
const unclaimedMax = 10_000;

/**
 * Tells the coordinator the outcomes and progress of one partition's jobs, so that clients can look them
 * up. It covers jobs with an id, a kept result, a deduplication id, or a parent or children.
 *
 * A duplicate can be in another partition, so a record with an id becomes a job only after the
 * coordinator has checked that id. While the coordinator has no memory for more ids, the queue reads no
 * records.
 */
export class JobTracker {
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #options: JobTrackerOptions;
  readonly #hash: (jobId: Uint8Array) => JobIdHash;
  readonly #changes = new Map<number, { -readonly [Field in keyof JobChange]: JobChange[Field] }>();
  #rejection: { readonly reason: string; readonly atMs: number } | undefined;
  /**
   * How many jobs that have no id, but whose outcomes the coordinator must keep, were read since the
   * coordinator last confirmed that it has memory for more.
   */
  #unclaimed = 0;
  #resets = 0;
  /** Whether a reset or a cancel record has freed job ids, and the coordinator may not know that yet. */
  #hasFreedIds = false;

  constructor(context: QueueContext, place: QueuePlace, options: JobTrackerOptions) {
    this.#context = context;
    this.#place = place;
    this.#options = options;
    this.#hash = jobIdHasher(place.groupId);
  }

  /**
   * The monotonic time until which the queue reads no records, because its coordinator has no space for
   * job ids.
   */
  get blockedUntilMs(): number {
    return this.#rejection === undefined ? 0 : this.#rejection.atMs + blockedMs;
  }

  get isBlocked(): boolean {
    return this.#rejection !== undefined && this.#context.broker.clock.monotonicMs() < this.blockedUntilMs;
  }

  get problems(): QueueProblem[] {
    const { groupId, partition } = this.#place;
    if (this.#rejection === undefined || this.#context.broker.clock.monotonicMs() > this.#rejection.atMs + problemMs)
      return [];
    const where = `${partition.topicName}-${partition.id.partition}`;
    return [
      {
        kind: "job-ids",
        what: `queue ${groupId} reads no more jobs from ${where}, because ${this.#rejection.reason}`,
        next: "let workers finish the jobs that have ids, purge them, or lower share.deduplication.window.ms",
      },
    ];
  }

  /**
   * Forgets the newly read, unfinished jobs that the coordinator has not been told of yet, and
   * invalidates any check for duplicate ids that is in flight. Call when the queue is reset, which drops
   * these jobs.
   */
  reset(): void {
    this.#resets += 1;
    this.#hasFreedIds = true;
    // The reset drops these jobs, and their records may be read again.
    for (const [offset, { entry, ending }] of this.#changes)
      if (entry !== undefined && ending === undefined) this.#changes.delete(offset);
  }

  /**
   * Registers the ids of newly read jobs at the coordinator, and marks each such job either as a duplicate or as
   * tracked, which means that the coordinator keeps its outcome. It usually returns synchronously if no job has an
   * id.
   * @param runs the newly read records, in groups of consecutive, similar records.
   * @param jobs one job for each element of `runs`.
   * @returns undefined if the records must be read again later.
   * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE
   */
  claim(runs: readonly RecordRun[], jobs: NewJob[]): NewJob[] | Promise<NewJob[] | undefined> {
    const claims: JobClaim[] = [];
    for (let at = 0; at < runs.length; at += 1) {
      if (runs[at]!.rules.length === 0) continue;
      const claim = this.#claimOf(runs[at]!, jobs[at]!);
      if (typeof claim === "string") jobs[at] = { ...jobs[at]!, cause: claim };
      else if (claim !== undefined && "offset" in claim) claims.push(claim);
      else if (claim !== undefined) {
        jobs[at] = { ...jobs[at]!, isTracked: true, anonymous: claim };
        this.#unclaimed += 1;
      }
    }
    return claims.length === 0 && this.#unclaimed < unclaimedMax ? jobs : this.#claimIds(claims, jobs);
  }

  /**
   * Asks the coordinator which jobs the newly read cancel records refer to. Call after `claim` has registered the
   * job ids of the same log read, and cancel the jobs before the next `claim`.
   * @returns the jobs' offsets, or undefined if the records must be read again later.
   * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE
   */
  async findCancelled(cancels: readonly JobMention[]): Promise<Iterable<number> | undefined> {
    const offsets = await this.find(cancels);
    if (offsets?.length) this.#hasFreedIds = true;
    return offsets;
  }

  /** Finds the earlier, unfinished job that each of these records names, if any. It fails as `findCancelled` does. */
  find(mentions: readonly JobMention[]): Promise<number[] | undefined> {
    const unused = { timestamp: -1, keepsResult: false, isRedriven: false, isUndeliverable: false };
    const claims = mentions.map(({ offset, jobId }) => ({ ...unused, ...this.#hash(jobId), offset: offset as Offset }));
    return this.#ask(claims, true);
  }

  /**
   * Records how a job has ended. The next state write reports that to the coordinator, where clients look
   * it up.
   */
  finished(offset: number, ending: JobEnding, last: LastDelivery | undefined): void {
    const change = this.#changeOf(offset);
    change.ending = ending;
    change.deliveryCount = last?.deliveryCount ?? 0;
    change.cause = last?.cause ?? "";
    change.result = undefined;
  }

  /**
   * Records that the queue has read a job that has no id, but whose outcome must be kept for lookups. The
   * next state write registers the job at the coordinator.
   */
  admitted(offset: number, entry: JobEntry): void {
    this.#changes.delete(offset);
    this.#changeOf(offset).entry = entry;
  }

  /**
   * Records that the job at `nextOffset` runs in place of the job at `offset`, as when it replaces that
   * job. The coordinator is told when the queue's state is next stored, so that lookups can follow the
   * link.
   */
  succeededBy(offset: number, nextOffset: number): void {
    this.#changeOf(offset).nextOffset = nextOffset as Offset;
  }

  /**
   * Records the progress, result and log lines that a worker sent with an acknowledgement. They go to
   * the coordinator when the queue's state is next stored.
   * @param isUnfinished whether the job is still in the queue after that acknowledgement.
   */
  report(offset: Offset, { progress, result, log }: JobReport, isUnfinished: boolean): void {
    if (!isUnfinished && this.#changes.get(offset)?.ending === undefined) return;
    const change = this.#changeOf(offset);
    // The copies keep a change from pinning the buffer of a whole request.
    if (change.ending === "accepted" && result) change.result = { ...result, bytes: new Uint8Array(result.bytes) };
    if (progress) change.progress = new Uint8Array(progress);
    if (log) change.log = appendJobLog(change.log ?? "", log);
  }

  takeChanges(): JobChange[] {
    if (this.#changes.size === 0) return [];
    const changes = [...this.#changes.values()];
    this.#changes.clear();
    return changes;
  }

  #changeOf(offset: number) {
    let change = this.#changes.get(offset);
    if (change === undefined) {
      change = {
        offset: offset as Offset,
        ending: undefined,
        deliveryCount: 0,
        cause: "",
        result: undefined,
        progress: noBytes,
      };
      this.#changes.set(offset, change);
    }
    return change;
  }

  /**
   * Decides from a record's headers whether the coordinator must keep its job's id and outcome.
   * @returns a request to register the job's id; `{ keepsResult }` if only the outcome is kept; an error
   *   message for the dead letter if the headers are invalid; or undefined if nothing is kept.
   */
  #claimOf(run: RecordRun, job: NewJob): JobClaim | NewJob["anonymous"] | string {
    const { groupId, partition } = this.#place;
    const { offset, timestamp } = run;
    let jobId: Uint8Array | undefined;
    let keepsResult = false;
    let isMarked = false;
    for (const { key, value } of run.rules) {
      if (key === queueHeaders.jobId) jobId = value ?? noBytes;
      else if (key === queueHeaders.keepResult) keepsResult = value?.length === 1 && value[0] === digitOne;
      else isMarked ||= key === queueHeaders.onlyGroup;
    }
    const { flow, deduplication } = job.rules ?? {};
    if (jobId === undefined && !keepsResult && (flow ?? deduplication) === undefined) return undefined;
    if (jobId === undefined) return { keepsResult };
    if (deduplication !== undefined || (flow?.index ?? 0) > 0)
      return `a job with ${queueHeaders.jobId} cannot have ${queueHeaders.deduplicationId}, or a parent`;
    if (jobId.length === 0 || jobId.length > jobIdBytesMax)
      return `${queueHeaders.jobId} has ${jobId.length} bytes, not 1 to ${jobIdBytesMax}`;
    const { high, middle, low } = this.#hash(jobId);
    const { cause, ending, expiresMs = 0 } = job;
    const hasExpired = expiresMs > 0 && expiresMs <= this.#context.broker.clock.wallMs();
    return {
      offset: offset as Offset,
      high,
      middle,
      low,
      timestamp: Number.isSafeInteger(timestamp) ? timestamp : -1,
      keepsResult,
      isRedriven: isMarked && redriveMarkOf(run.record(), partition.id.topicId)?.groupId === groupId,
      isUndeliverable: cause !== undefined || ending !== undefined || hasExpired,
      ...(flow && { isFlow: true }),
    };
  }

  async #claimIds(claims: readonly JobClaim[], jobs: readonly NewJob[]): Promise<NewJob[] | undefined> {
    const found = await this.#ask(claims, false);
    if (found === undefined) return undefined;
    const duplicates = new Set(found);
    this.#rejection = undefined;
    this.#unclaimed = 0;
    // A duplicate has no delivery that would cause a state write, and its sender may be waiting for the
    // outcome.
    if (duplicates.size > 0) this.#options.commit().catch(failureOf);
    let next = 0;
    return jobs.map((job) => {
      if (claims[next]?.offset !== job.offset) return job;
      next += 1;
      return duplicates.has(job.offset) ? { ...job, ending: "deduplicated" } : { ...job, isTracked: true };
    });
  }

  /**
   * Sends job ids to the coordinator (`claimJobs`), which finds the jobs that they duplicate or, with
   * `areCancels`, cancel.
   * @returns undefined if the coordinator is full, or the queue was reset meanwhile.
   */
  async #ask(claims: readonly JobClaim[], areCancels: boolean): Promise<number[] | undefined> {
    const { broker, router } = this.#context;
    const { groupId, partition, signal } = this.#place;
    const { stateEpoch } = this.#options;
    const resets = this.#resets;
    // Only when the queue's state is committed does the coordinator free the ids of cancelled jobs, and forget the
    // ids registered above an offset reset.
    if (this.#hasFreedIds) {
      this.#hasFreedIds = false;
      await this.#options.commit();
    }
    const offsets: number[] = [];
    try {
      for (let at = 0; at === 0 || at < claims.length; at += jobClaimsMax) {
        const part = claims.slice(at, at + jobClaimsMax);
        const request = { groupId, id: partition.id, stateEpoch, claims: part, ...(areCancels && { areCancels }) };
        const send = router.toShard(router.shardOf(groupId), signal, (peer, within) => peer.claimJobs(request, within));
        for (const offset of await send) offsets.push(offset);
      }
    } catch (error) {
      const { code, message } = failureOf(error);
      if (code === "FENCED_STATE_EPOCH") this.#options.unload(error);
      signal.throwIfAborted();
      if (code !== "POLICY_VIOLATION") throw error;
      this.#rejection = { reason: message, atMs: broker.clock.monotonicMs() };
      return undefined;
    }
    signal.throwIfAborted();
    return this.#resets === resets ? offsets : undefined;
  }
}
