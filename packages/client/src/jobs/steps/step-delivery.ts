// Connects one delivery of a job with steps to its worker: the lock, the time, the retry rules and the job's log.

import { ClusterError, newQueueObject, queueConfigTable, queueHeaders, toFailure } from "@varve/model";
import { Backoff, sleep } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";
import { Job } from "../../log/job-records/job.ts";
import { attemptsOf, textOf } from "../../log/job-records/job-fields.ts";
import type { KeyCalls } from "../../log/keys/key-calls.ts";
import type { JobRetryOptions } from "../settings/work-options.ts";
import type { Lease } from "../worker/lease.ts";
import type { DroppedHandlers } from "./dropped-handlers.ts";
import type { StepFormats } from "./step-formats.ts";
import { type Persist, StepLog } from "./step-log.ts";
import { StepUseError } from "./step-types.ts";

/** What all deliveries of one worker share. */
export interface StepHost {
  readonly keys: KeyCalls;
  readonly formats: StepFormats;
  readonly dropped: DroppedHandlers;
  /** Returns the queue's settings, or undefined if they cannot be read. */
  readonly config: (job: Job) => Promise<Readonly<Record<string, string | undefined>> | undefined>;
}

export class StepDelivery {
  readonly job: Job;
  readonly lease: Lease;
  readonly context: ClientContext;
  readonly formats: StepFormats;
  readonly log: StepLog;
  readonly #host: StepHost;
  #idempotencyKey: string | undefined;

  constructor(host: StepHost, job: Job) {
    this.job = job;
    this.lease = Job.lockOf(job) as Lease;
    this.context = host.keys.context;
    this.formats = host.formats;
    this.log = new StepLog(host.keys, job, this.#persist);
    this.#host = host;
  }

  /** The job's, which takes a hash of its record to compute. */
  get idempotencyKey(): string {
    this.#idempotencyKey ??= this.job.idempotencyKey;
    return this.#idempotencyKey;
  }

  get timeoutMs(): number {
    return this.lease.owner.timeoutMsOf(this.lease);
  }

  /** The Unix time by the leader's clock, which also decides when a suspended job is due. */
  nowMs(): number {
    const { clock } = this.context.ports;
    const { brokerTimeMs, receivedAtMs } = this.lease.grant;
    return Math.floor(brokerTimeMs === undefined ? clock.wallMs() : brokerTimeMs + clock.monotonicMs() - receivedAtMs);
  }

  /** Completes a step's retry options with the job's, and those with the queue's. */
  async retryRules(own: JobRetryOptions = {}): Promise<Record<keyof JobRetryOptions, number>> {
    const config: Readonly<Record<string, string | undefined>> = {
      ...newQueueObject,
      ...(await this.#host.config(this.job)),
    };
    const inherited = (header: string, key: "share.retry.backoff.ms" | "share.retry.backoff.max.ms") =>
      Number(textOf(this.job, header) ?? config[key] ?? queueConfigTable[key].default);
    const { backoffMs = inherited(queueHeaders.backoffMs, "share.retry.backoff.ms") } = own;
    const { backoffMsMax = Math.max(backoffMs, inherited(queueHeaders.backoffMsMax, "share.retry.backoff.max.ms")) } =
      own;
    const attempts = own.attempts ?? attemptsOf(this.job) ?? this.lease.grant.deliveryLimit ?? -1;
    return { attempts: attempts < 0 ? Number.POSITIVE_INFINITY : attempts, backoffMs, backoffMsMax };
  }

  /** Tells the worker's `onError` of a failed attempt. */
  reportFailure(step: string, attempt: number, cause: unknown): void {
    const message = `attempt ${attempt} at step ${JSON.stringify(step)} failed: ${toFailure(cause).message}`;
    this.lease.owner.reportStepFailure(this.job, new Error(message, { cause }));
  }

  /**
   * Keeps trying while the job is locked, whatever the cluster's reason, such as a full disk or a missing right. Giving
   * up would drop a step's result, and so repeat its effect.
   */
  readonly #persist: Persist = async (call) => {
    const { job, lease, context } = this;
    let waiting:
      | { failures: number; readonly backoff: Backoff; readonly wait: ReturnType<ClientContext["waits"]["track"]> }
      | undefined;
    try {
      for (;;) {
        try {
          return await call(job.signal);
        } catch (error) {
          if (job.signal.aborted || context.brokers.signal.aborted || !(error instanceof ClusterError)) throw error;
          if (error.code === "OFFSET_OUT_OF_RANGE" || error.code === "INCONSISTENT_TOPIC_ID") throw error;
          if (error.code === "MESSAGE_TOO_LARGE") throw new StepUseError(`a step cannot be stored: ${error.message}`);
          waiting ??= {
            failures: 0,
            backoff: new Backoff(context.ports.entropy, context.retryBackoffMs, context.retryBackoffMsMax),
            wait: context.waits.track(`a job of queue ${job.topic} is waiting to read or store its steps`),
          };
          waiting.wait.retrying(error);
          lease.owner.reportWait(lease, error);
        }
        await sleep(context.ports.clock, waiting.backoff.delayMs(++waiting.failures), job.signal);
      }
    } finally {
      if (waiting !== undefined) lease.owner.reportWait(lease, undefined);
    }
  };
}
