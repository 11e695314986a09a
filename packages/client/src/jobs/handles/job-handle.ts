// One job of a queue, as `varve.job` returns it.

import type { AwaitedJob, JobDescription, JobLookup } from "@varve/api";
import { ClusterError, validateGroupId } from "@varve/model";
import { anySignal, sleep, type Timer } from "@varve/runtime";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import { knownTopic } from "../../connection/routing/leader-calls.ts";
import { ignoreMissingGroup } from "../../log/group-admin/queries.ts";
import { decodeProgress } from "../../log/job-records/job-values.ts";
import { InvalidValueError } from "../../log/typed/errors.ts";
import { decodeStoredResult } from "../../log/typed/job-results.ts";
import type { InTransaction, JobTransaction } from "../../log/typed/transactions.ts";
import type { ValueFormat } from "../../log/typed/values.ts";
import type { DeadLetterOptions } from "../dead-letters/dead-letter-owner.ts";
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
import type { JobLookups } from "./job-lookups.ts";
import { invalidRef, parseRef } from "./job-ref.ts";
import {
  isForgotten,
  isTopicGone,
  isUnfinished,
  JobError,
  type JobPosition,
  type JobRef,
  type JobStatus,
  toStatus,
  unknownStatus,
  withLetter,
} from "./job-status.ts";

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
const lookupBackoffMs = 500;
/** How long before its timeout `result` checks whether the queue is paused, so that the timeout error can say so. */
const pauseCheckMs = 1_000;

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
}

/**
 * Refers to one job of a queue, to read its status, await its result, or cancel or retry it. A handle
 * holds no resources, and sends nothing until a method is called.
 */
export class JobHandle<Result = unknown> {
  /** The group id of the job's queue. */
  readonly group: string;
  /** The job's id, under the name that `send` and its receipts use. Always equal to `id`. */
  readonly jobId: string | undefined;
  readonly #lookups: JobLookups;
  readonly #format: ValueFormat | undefined;
  readonly #isTracked: boolean;
  readonly #transactions: JobHandleOptions["transactions"];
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
    handle: JobHandle,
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
    const timers = timeoutMs === undefined ? [] : this.#abortAfter(timeoutMs, timeout);
    try {
      const signal = options.signal === undefined ? timeout.signal : anySignal([timeout.signal, options.signal]);
      const job = await inCurrentTopic(
        context,
        this.#position?.topic,
        () => this.#awaitEnd(onProgress, signal),
        signal,
      );
      if (job === undefined)
        throw new JobError(this.#name, {
          ...unknownStatus,
          state: "removed",
          isFinished: true,
          position: this.#position,
        });
      const status = await this.#retryThroughOutages(() => this.#withDeadLetter(toStatus(job), signal), signal);
      if (job.state !== "accepted" || !job.keepsResult || status.resultError !== undefined)
        throw new JobError(this.#name, status);
      const result = this.#format === undefined ? status.result : await decodeStoredResult(this.#format, job.result);
      return parse === undefined ? (result as Result) : await parse(result);
    } finally {
      for (const timer of timers) timer.cancel();
    }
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

  #abortAfter(timeoutMs: number, timeout: AbortController): Timer[] {
    const { clock } = this.#lookups.context.ports;
    let reason = "";
    const checkPause = async () => {
      if (await this.#lookups.isPaused(this.group)) reason = "; the queue is paused";
    };
    const expire = () =>
      timeout.abort(
        new ClusterError("REQUEST_TIMED_OUT", `no result of ${this.#name} has arrived within ${timeoutMs} ms${reason}`),
      );
    return [
      clock.setTimer(Math.max(timeoutMs / 2, timeoutMs - pauseCheckMs), () => void checkPause()),
      clock.setTimer(timeoutMs, expire),
    ];
  }

  /**
   * Waits until the job has ended. If it was replaced by a duplicate or requeued from the dead-letter
   * topic, this waits for that successor instead.
   * @returns undefined if the queue has been deleted.
   */
  async #awaitEnd(onProgress: ResultOptions["onProgress"], signal: AbortSignal): Promise<JobDescription | undefined> {
    const lookup = await this.#retryThroughOutages(() => this.#lookup(signal), signal);
    const isOwn = (position: JobLookup["position"]) => isSame(position, lookup.position);
    const describe = (position: JobLookup["position"]) =>
      this.#lookups.describe({ ...lookup, position, checksTimestamp: isOwn(position) }, signal);
    let job =
      lookup.position === undefined ? await this.#retryThroughOutages(() => describe(undefined), signal) : undefined;
    let position = lookup.position ?? job?.position;
    let seenMs = 0;
    let foundInEpoch = lookup.leaderEpoch;
    for (;;) {
      if (job !== undefined && job.progressTimeMs > seenMs) {
        seenMs = job.progressTimeMs;
        onProgress?.(decodeProgress(job.progress));
      }
      if (job !== undefined && !isUnfinished(job) && job.original === undefined) return job;
      position = job?.original ?? job?.position ?? position!;
      // The timestamp of a replacement or a redrive is not known, so the job's own record must still lead there.
      const hasMoved = lookup.jobId === "" && lookup.timestamp !== undefined && !isOwn(position);
      const sent = isOwn(position)
        ? { timestamp: lookup.timestamp, leaderEpoch: lookup.leaderEpoch }
        : hasMoved && { leaderEpoch: foundInEpoch };
      const awaited: AwaitedJob = { position, ...sent, jobId: lookup.jobId, seenProgressMs: onProgress && seenMs };
      job = await this.#lookups.watcherOf(this.group).next(awaited, job !== undefined, signal);
      if (job === undefined || (this.#isLost(job) && !hasMoved)) return job;
      if (hasMoved) {
        const own = await this.#retryThroughOutages(() => describe(lookup.position).catch(ignoreMissingGroup), signal);
        if (own !== undefined && this.#isLost(own)) return own;
        if (own !== undefined && this.#isLost(job)) {
          // A failover to a mirror lies between the two records. An epoch that has just failed would fail again at
          // once.
          foundInEpoch = own.leaderEpoch === foundInEpoch ? undefined : own.leaderEpoch;
          job = own;
          continue;
        }
        const isKnown = own !== undefined && own.state !== "deduplicated" && !isForgotten(toStatus(own));
        if (isKnown && !isSame(own.position, position)) {
          job = own;
          continue;
        }
      }
      // Only a lookup finds a redrive that is still unread, or the original of a forgotten duplicate.
      if (job.state === "deadLettered" || (lookup.jobId !== "" && job.state === "unknown")) {
        const latest = await this.#retryThroughOutages(() => describe(position).catch(ignoreMissingGroup), signal);
        if (latest !== undefined && (job.state === "deadLettered" || !isSame(latest.position, position))) job = latest;
      }
    }
  }

  /**
   * Repeats `attempt` through outages and until the queue exists. Only a lasting error or the signal
   * ends the retries.
   */
  async #retryThroughOutages<T>(attempt: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const { brokers, ports, waits } = this.#lookups.context;
    const wait = waits.track(`the client is waiting for the result of a job of queue ${this.group}`);
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof ClusterError) || isTopicGone(error)) throw error;
        const { code, message } = error;
        if (code !== "GROUP_ID_NOT_FOUND" && !isTransient(error)) throw error;
        wait.retrying({ code, message });
      }
      await sleep(ports.clock, lookupBackoffMs, anySignal([signal, brokers.signal]));
    }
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

function isSame(one: JobLookup["position"], other: JobLookup["position"]): boolean {
  return (
    one?.offset === other?.offset && one?.id.partition === other?.id.partition && one?.id.topicId === other?.id.topicId
  );
}
