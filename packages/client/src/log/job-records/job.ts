// A record that a queue has locked for this worker, and the error of a failed acknowledgement.

import type { JobAction } from "@varve/api";
import {
  brandClass,
  ClusterError,
  deadLetterCauseLengthMax,
  type ErrorCode,
  type Offset,
  toFailure,
} from "@varve/model";
import { describeFailure } from "../../base/errors/describe-failure.ts";
import type { DeliveryOutcome } from "../../base/errors/errors.ts";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { expiryOf, idOf, priorityOf } from "./job-fields.ts";
import { acceptWith, type EncodedProgress, encodeProgress, keepsResult } from "./job-values.ts";
import { checkDelayMs } from "./prepare-jobs.ts";

export const accept: JobAction = { kind: "accept" };

export interface JobLock {
  readonly deliveryCount: number;
  readonly signal: AbortSignal;
  acknowledge(action: JobAction): Promise<void>;
  /**
   * Sends the encoded value of a `job.progress` call to the broker, in the background.
   * @param json the encoded value of `Job.progress`.
   */
  reportProgress?(json: EncodedProgress): void;
  reportLog?(message: string): void;
  /** Called just before the application releases or rejects `job`, so that tracing can record the cause. */
  reportFailure?(job: Job, cause: unknown): void;
}

export interface ReleaseOptions {
  /** How long the job waits before its next delivery. Defaults to the group's backoff. */
  readonly delayMs?: number | undefined;
  /**
   * Why the attempt failed, as an error or a text. Goes into the dead letter if this was the last
   * attempt.
   */
  readonly cause?: unknown;
}

export interface PostponeOptions {
  /** How long the job waits before its next delivery. */
  readonly delayMs: number;
}

/**
 * A record that a queue has delivered to this worker, under a lock. `accept`, `release`, `postpone`
 * and `reject` resolve once the change is durable, and otherwise throw `AckError`.
 */
export class Job extends ConsumerRecord {
  /** How often the job has been delivered; 1 for the first delivery. */
  readonly deliveryCount: number;
  readonly #lock: JobLock;

  constructor(record: ConsumerRecord, lock: JobLock) {
    super(
      record.topic,
      record.partition,
      record.offset,
      record.timestamp,
      record.key,
      record.value,
      record.headers,
      record.leaderEpoch,
      record.topicId,
    );
    this.deliveryCount = lock.deliveryCount;
    this.#lock = lock;
  }

  /**
   * Returns the worker's lock on a job, through which the SDK acknowledges it.
   * @internal
   */
  static lockOf(job: Job): JobLock {
    return job.#lock;
  }

  /** The `jobId` with which the job was sent, if any. */
  get id(): string | undefined {
    return idOf(this);
  }

  /** The job's priority, from -255 to 255. Higher priorities are delivered first. */
  get priority(): number {
    return priorityOf(this);
  }

  /**
   * When the job expires, in milliseconds since the Unix epoch. No delivery starts after that, but
   * a running handler goes on.
   */
  get expiresAt(): number | undefined {
    return expiryOf(this);
  }

  /** Aborts when the lock is lost or may have expired, the worker fails, or `processingTimeoutMs` passes. */
  get signal(): AbortSignal {
    return this.#lock.signal;
  }

  /**
   * Finishes the job. It may be repeated, and still counts after the lock has expired, unless
   * another worker has the job.
   * @param result is kept as a handler's return value is, if the job was sent with `keepResult`.
   */
  accept(result?: unknown): Promise<void> {
    return this.#lock.acknowledge(result !== undefined && keepsResult(this) ? acceptWith(result) : accept);
  }

  /**
   * Shows `value` in the job's status and to a waiting sender. It returns at once, and only the latest
   * of several quick calls may be stored. Without the lock it has no effect.
   * A value that is not JSON of at most 4,096 bytes is dropped with a warning.
   */
  progress(value: unknown): void {
    const json = encodeProgress(value);
    this.#lock.reportProgress?.(json);
  }

  /** Counts a failed attempt. The job is delivered again, or dead-lettered if it has none left. */
  async release({ delayMs, cause = "released by the worker" }: ReleaseOptions = {}): Promise<void> {
    const checkedMs = delayMs === undefined ? undefined : checkDelayMs("delayMs", delayMs);
    this.#lock.reportFailure?.(this, cause);
    await this.#lock.acknowledge({ kind: "release", delayMs: checkedMs, ...failureOf(cause) });
  }

  /**
   * Returns the job to its queue for `delayMs`, without using up an attempt. In a queue that is ordered by key, it
   * stays ahead of later jobs with its key.
   */
  async postpone(options: PostponeOptions): Promise<void> {
    await this.#lock.acknowledge({ kind: "postpone", delayMs: checkDelayMs("delayMs", options?.delayMs) });
  }

  /** Dead-letters the job without further attempts. @param cause an error or a text. */
  reject(cause: unknown = "rejected by the worker"): Promise<void> {
    this.#lock.reportFailure?.(this, cause);
    return this.#lock.acknowledge({ kind: "reject", ...failureOf(cause) });
  }
}

/** Extracts the message and stack trace of a thrown value, for the failed job's dead letter. */
export function failureOf(cause: unknown): { readonly cause: string; readonly stack: string | undefined } {
  return { cause: causeText(cause), stack: describeFailure(cause) };
}

export function causeText(cause: unknown): string {
  return toFailure(cause).message.slice(0, deadLetterCauseLengthMax).toWellFormed();
}

/** Thrown when the broker has not confirmed a job's `accept`, `release`, `postpone` or `reject`. */
export class AckError extends ClusterError {
  static {
    brandClass(AckError, "AckError");
  }

  override readonly name = "AckError";
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
  /** Whether the failed ack may still have taken effect: "unknown" if so, and "refused" if nothing changed. */
  readonly outcome: DeliveryOutcome;

  constructor(
    code: ErrorCode,
    problem: string,
    outcome: DeliveryOutcome,
    { topic, partition, offset }: Pick<ConsumerRecord, "topic" | "partition" | "offset">,
  ) {
    super(
      code,
      `${topic}-${partition} offset ${offset}: ${outcome === "unknown" ? "the ack may or may not be stored: " : ""}${problem}`,
    );
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    this.outcome = outcome;
  }
}
