// One job of a queue, as `varve.job` returns it.

import type { JobDescription, JobLookup } from "@varve/api";
import { ClusterError, validateGroupId } from "@varve/model";
import { anySignal } from "@varve/runtime";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import { knownTopic } from "../../connection/routing/leader-calls.ts";
import { ignoreMissingGroup } from "../../log/group-admin/queries.ts";
import { InvalidValueError } from "../../log/typed/errors.ts";
import { decodeStoredResult } from "../../log/typed/job-results.ts";
import type { InTransaction, JobTransaction } from "../../log/typed/transactions.ts";
import type { ValueFormat } from "../../log/typed/values.ts";
import type { DeadLetterOptions } from "../dead-letters/dead-letter-owner.ts";
import type { EventDefinitions, JobStep, NotifyArguments } from "../steps/step-types.ts";
import { inCurrentTopic } from "./current-topic.ts";
import { survivesAsLetter } from "./deleted-record.ts";
import {
  type CancelOptions,
  cancelJob,
  discardJob,
  findLetter,
  type JobChange,
  type JobTarget,
  type RetryJobOptions,
  retryJob,
} from "./job-actions.ts";
import { type EventSender, type NotifyOptions, notifyJob, type SteppedJob, stepsOfJob } from "./job-events.ts";
import type { JobLookups } from "./job-lookups.ts";
import { invalidRef, parseRef } from "./job-ref.ts";
import {
  isForgotten,
  isTopicGone,
  JobError,
  type JobPosition,
  type JobRef,
  type JobStatus,
  toStatus,
  unknownStatus,
  withLetter,
} from "./job-status.ts";
import { ResultWait } from "./result-wait.ts";

export interface ResultOptions<Result = unknown> extends CallOptions {
  /**
   * How long to wait for the result before throwing REQUEST_TIMED_OUT. The job stays in its queue.
   * Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Called with the job's latest progress; quick updates may be skipped. If the callback throws,
   * `result` rejects with that error.
   */
  readonly onProgress?: ((progress: unknown) => void) | undefined;
  /** Checks or converts the result, for example with a schema's `parse`. */
  readonly parse?: ((result: unknown) => Result | Promise<Result>) | undefined;
}

/** The largest `timeoutMs` of `result`, which is the longest delay that a JavaScript timer supports. */
const timeoutMsMax = 2_147_483_647;
/**
 * Checks that the argument of `result` is an object, and not for example a bare timeout.
 * @throws {ClusterError} INVALID_CONFIG
 */
function checkResultOptions(options: unknown): void {
  if (typeof options === "object" && options !== null) return;
  const problem = `result takes options such as { timeoutMs: 500 }, not ${describeValue(options)}`;
  throw new ClusterError("INVALID_CONFIG", problem);
}

/** How a `JobHandle` finds its job and decodes the result. */
export interface JobHandleOptions {
  /** The schema and codec of the job's result. Without them the result is parsed JSON, or bytes. */
  readonly format?: ValueFormat | undefined;
  /**
   * Whether `cancel`, `retry` and `discard` first ask the broker for the job's current offset, even if
   * the job has no id. That offset changes when the job is requeued from the dead-letter topic, or
   * replaced by a duplicate. Set for jobs of `varve.queue`, for which the broker records such moves.
   */
  readonly isTracked?: boolean;
  /**
   * Cancels a job by its id as part of a transaction. Set only for handles from `queue.job`, since cancelling that
   * way needs the job's partition.
   */
  readonly transactions?: { cancel(tx: JobTransaction, jobId: string): Promise<void> };
  /** Undefined if the queue is known to have no steps. */
  readonly events?: EventSender | undefined;
}

/**
 * Refers to one job of a queue, to read its status, await its result, or cancel or retry it. A handle
 * holds no resources, and sends nothing until a method is called.
 */
export class JobHandle<Result = unknown, Events = EventDefinitions> {
  /** The group id of the job's queue. */
  readonly group: string;
  /** The job's id, under the name that `send` and its receipts use. Always equal to `id`. */
  readonly jobId: string | undefined;
  readonly #lookups: JobLookups;
  readonly #format: ValueFormat | undefined;
  readonly #isTracked: boolean;
  readonly #transactions: JobHandleOptions["transactions"];
  readonly #events: EventSender | undefined;
  readonly #position: JobPosition | undefined;
  readonly #timestamp: number | undefined;
  readonly #leaderEpoch: number | undefined;

  /**
   * Checks the queue's name and the job reference. Applications call `varve.job` or `queue.job` instead.
   * @throws {ClusterError} INVALID_GROUP_ID or INVALID_REQUEST
   */
  constructor(lookups: JobLookups, group: string, ref: JobRef, options: JobHandleOptions = {}) {
    if (typeof group !== "string") throw invalidRef("the first argument is not the name of a queue");
    validateGroupId(group);
    this.group = group;
    this.#lookups = lookups;
    this.#format = options.format;
    this.#isTracked = options.isTracked ?? false;
    this.#transactions = options.transactions;
    this.#events = options.events;
    [this.jobId, this.#position, this.#timestamp, this.#leaderEpoch] = parseRef(ref);
  }

  /** The job's id. Undefined if it has none, or the handle was made from a position alone. */
  get id(): string | undefined {
    return this.jobId;
  }

  /**
   * For the SDK's own use: looks up a job's status without searching the dead letters. `target`
   * identifies the job for a cancel, retry or discard, and is undefined if a log truncation has removed
   * the job.
   */
  static async locate(
    handle: JobHandle<unknown, unknown>,
    signal: AbortSignal | undefined,
  ): Promise<{
    readonly status: JobStatus;
    readonly target: JobTarget | undefined;
    readonly foundInEpoch?: number | undefined;
  }> {
    const job = await handle.#describe(signal).catch(ignoreMissingGroup);
    // A consumer group has no jobs, only dead letters.
    if (job === undefined) return { status: unknownStatus, target: handle.#position ?? handle.#letterTarget };
    const status = toStatus(job);
    if (handle.#isLost(status)) return { status, target: undefined };
    return {
      status,
      target: isForgotten(status) ? handle.#letterTarget : status.position!,
      foundInEpoch: job.leaderEpoch,
    };
  }

  /**
   * Looks up the job's current state, progress and result. Finds any job whose send was acknowledged
   * before this call, even if no worker runs.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND if the queue does not exist or reads only other topics;
   * for a lookup by id, also if it reads no topic yet.
   */
  async status({ signal }: CallOptions = {}): Promise<JobStatus<Result>> {
    const job = await this.#describe(signal);
    const status = (await this.#withDeadLetter(toStatus(job), signal)) as JobStatus<Result>;
    if (status.result === undefined || this.#format === undefined) return status;
    try {
      return { ...status, result: (await decodeStoredResult(this.#format, job.result)) as Result };
    } catch (error) {
      if (!(error instanceof InvalidValueError)) throw error;
      return { ...status, result: undefined, resultError: error.message };
    }
  }

  /**
   * Waits for the job to succeed, through retries and outages, and resolves with its handler's return
   * value. The job must have been sent with `keepResult`. A job that was skipped as a duplicate has
   * the result of the job that ran in its place.
   * @throws {JobError} if the job ends without a result; {ClusterError} REQUEST_TIMED_OUT; the
   * signal's reason.
   */
  async result(options: ResultOptions<Result> = {}): Promise<Result> {
    const { context } = this.#lookups;
    checkResultOptions(options);
    context.unknownOptions.check("result", options);
    const { timeoutMs, onProgress, parse } = options;
    if (timeoutMs !== undefined && !(typeof timeoutMs === "number" && timeoutMs >= 1 && timeoutMs <= timeoutMsMax))
      throw new ClusterError("INVALID_CONFIG", `timeoutMs must be from 1 to ${timeoutMsMax}, not ${timeoutMs}`);
    const timeout = new AbortController();
    const wait = new ResultWait({
      lookups: this.#lookups,
      group: this.group,
      lookup: (signal) => this.#lookup(signal),
      isLost: (job) => this.#isLost(job),
    });
    const timers = timeoutMs === undefined ? [] : wait.abortAfter(this.#name, timeoutMs, timeout);
    try {
      const signal = options.signal === undefined ? timeout.signal : anySignal([timeout.signal, options.signal]);
      const job = await inCurrentTopic(context, this.#position?.topic, () => wait.awaitEnd(onProgress, signal), signal);
      if (job === undefined)
        throw new JobError(this.#name, {
          ...unknownStatus,
          state: "removed",
          isFinished: true,
          position: this.#position,
        });
      const status = await wait.retryThroughOutages(() => this.#withDeadLetter(toStatus(job), signal), signal);
      if (job.state !== "accepted" || !job.keepsResult || status.resultError !== undefined)
        throw new JobError(this.#name, status);
      const result = this.#format === undefined ? status.result : await decodeStoredResult(this.#format, job.result);
      return parse === undefined ? (result as Result) : await parse(result);
    } finally {
      for (const timer of timers) timer.cancel();
    }
  }

  /**
   * Sends the job an event for its `job.waitFor`, and resolves once that is on disk. The job need not be waiting yet,
   * but it must have been added: it gets only the events that follow its own record.
   * @throws {InvalidValueError} for invalid data; {ClusterError} INVALID_CONFIG; the errors of `Varve.send`.
   */
  notify<Event extends keyof Events & string>(
    event: Event,
    ...rest: NotifyArguments<Events[Event], NotifyOptions>
  ): Promise<void>;
  notify(event: string, data?: unknown, options: NotifyOptions = {}): Promise<void> {
    return notifyJob(this.#stepped, event, data, options);
  }

  /** Lists the job's steps, sleeps and waits, and the events that it has not taken. A running step is not listed. */
  steps({ signal }: CallOptions = {}): Promise<JobStep[]> {
    return stepsOfJob(this.#stepped, signal);
  }

  /**
   * Cancels the job of `queue.job(id)` as part of a transaction, which waits for the call and fails with it. The queue
   * cancels the job after the commit, unless it is running or finished by then, so there is no outcome. The job may
   * have been added earlier in the same transaction.
   */
  cancel(options: InTransaction): Promise<void>;
  /**
   * Cancels an unfinished job. No dead letter is written, and the job's id can be used again.
   * Cancelling a running job needs `force`.
   */
  cancel(options?: CancelOptions): Promise<JobChange>;
  cancel(options: CancelOptions & Partial<InTransaction> = {}): Promise<unknown> {
    if (options?.tx === undefined) return this.#change(cancelJob, options);
    const { tx, ...others } = options;
    const invalid = (problem: string) => Promise.reject(new ClusterError("INVALID_CONFIG", problem));
    if (this.#transactions === undefined || this.#position !== undefined)
      return invalid("a transaction cancels a job by its id, as in varve.queue(name).job(id).cancel({ tx })");
    const other = Object.entries(others).find(([, value]) => value !== undefined)?.[0];
    if (other !== undefined) return invalid(`cancel takes either tx or ${other}`);
    return this.#transactions.cancel(tx, this.jobId!);
  }

  /**
   * Makes the job due now if it is delayed or in retry backoff. If it is dead-lettered, puts it back
   * into its queue.
   */
  async retry(options: RetryJobOptions = {}): Promise<JobChange> {
    return this.#change(retryJob, options);
  }

  /** Marks the job's dead letter as handled, without running the job again. */
  async discard(options: DeadLetterOptions = {}): Promise<JobChange> {
    return this.#change(discardJob, options);
  }

  get #stepped(): SteppedJob {
    const status = async (signal: AbortSignal | undefined) =>
      this.#withDeadLetter(toStatus(await this.#describe(signal)), signal);
    return { lookups: this.#lookups, group: this.group, jobId: this.jobId, events: this.#events, status };
  }

  async #change(action: typeof cancelJob, options: CancelOptions): Promise<JobChange> {
    const { context } = this.#lookups;
    if (this.jobId === undefined && !this.#isTracked) {
      const status = this.#timestamp === undefined ? undefined : await this.#describe(options.signal).catch(ifNoLookup);
      if (status !== undefined && this.#isLost(status)) return { changed: false, outcome: "unknown" };
      return action(context, this.group, { ...this.#position!, foundInEpoch: status?.leaderEpoch }, options);
    }
    const { status, target, foundInEpoch } = await JobHandle.locate(this, options.signal);
    if (target === undefined) return { changed: false, outcome: "unknown" };
    // The epochs of another topic, in which a duplicate's original may be, are unrelated.
    const { duplicateOf, position } = status;
    const isElsewhere = duplicateOf !== undefined && duplicateOf.topic !== position?.topic;
    const found = isElsewhere ? duplicateOf : { ...(duplicateOf ?? target), foundInEpoch };
    const change = await action(context, this.group, found, options);
    const isUnknown = change.outcome === "finished" && status.state === "unknown";
    return isUnknown ? { changed: false, outcome: "unknown" } : change;
  }

  /**
   * Whether a lookup shows that this job's record was lost, as in a failover, and that its offset now
   * holds another record.
   */
  #isLost({ state, position }: JobStatus | JobDescription): boolean {
    return this.#position !== undefined && state === "unknown" && position === undefined;
  }

  async #describe(signal: AbortSignal | undefined): Promise<JobDescription> {
    const describe = async () => this.#lookups.describe(await this.#lookup(signal), signal);
    const { context } = this.#lookups;
    const job = await inCurrentTopic(context, this.#position?.topic, describe, signal);
    if (!this.#isLost(job) || this.#leaderEpoch === undefined || this.#timestamp === undefined) return job;
    if (!(await survivesAsLetter(context, this.group, { ...this.#position!, timestamp: this.#timestamp }, signal)))
      return job;
    return this.#lookups.describe({ ...(await this.#lookup(signal)), leaderEpoch: undefined }, signal);
  }

  async #withDeadLetter(status: JobStatus, signal: AbortSignal | undefined): Promise<JobStatus> {
    if (!isForgotten(status) || this.#isLost(status)) return status;
    const letter = await findLetter(this.#lookups.context, this.group, this.#letterTarget, signal);
    return letter === undefined ? status : withLetter(status, letter);
  }

  /**
   * The job id and original position by which this job is searched for in the dead-letter topic. If
   * both are known, both must match, since neither is unique: a later job may reuse the id, and a
   * recreated topic reuses offsets.
   */
  get #letterTarget(): JobTarget {
    return this.jobId === undefined ? this.#position! : { jobId: this.jobId, origin: this.#position };
  }

  /**
   * Names the job in error messages. The position comes first, since the id may be a generated one that
   * the user has never seen.
   */
  get #name(): string {
    const id = JSON.stringify(this.jobId);
    if (this.#position === undefined) return `job ${id} of queue ${this.group}`;
    const { topic, partition, offset } = this.#position;
    return `the job at ${topic}-${partition} offset ${offset}${this.jobId ? ` (id ${id})` : ""} of queue ${this.group}`;
  }

  async #lookup(signal: AbortSignal | undefined): Promise<JobLookup> {
    const { context } = this.#lookups;
    const lookup = { groupId: this.group, jobId: this.jobId ?? "", position: undefined, checksTimestamp: true };
    if (this.#position === undefined) return lookup;
    const { topic, partition, offset } = this.#position;
    const cached = context.metadata.get(topic);
    const find = (within: AbortSignal) => knownTopic(context, { topic, partition }, within);
    const { topicId } =
      cached?.kind === "known" && partition in cached.partitions
        ? cached
        : await context.brokers.retry(`looking up topic ${topic}`, find, signal);
    return {
      ...lookup,
      position: { id: { topicId, partition }, offset, topicName: topic },
      timestamp: this.#timestamp,
      leaderEpoch: this.#leaderEpoch,
    };
  }
}

/**
 * A `catch` handler that turns a job lookup's permanent error into undefined, and rethrows transient
 * ones. Lookups fail for consumer groups and without the permission, but the caller
 * can still cancel, retry or discard the job by its offset.
 */
function ifNoLookup(error: unknown): undefined {
  if (!(error instanceof ClusterError) || (isTransient(error) && !isTopicGone(error))) throw error;
}
