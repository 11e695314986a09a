// What the SDK tells of one job, and the error of a job that has no result.

import type { JobDescription, JobEnding, JobState } from "@varve/api";
import { brandClass, type ClusterError, type Offset } from "@varve/model";
import { decodeProgress, decodeResult, type StoredResult } from "../../log/job-records/job-values.ts";
import type { PeekedJob } from "../listing/peek.ts";

/** Where a job's record is stored. */
export interface JobPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
}

/**
 * A reference to a job that can be saved as JSON and used to find the job later. Unlike a bare position, it is not
 * confused with another job that gets the same offset after data loss.
 */
export interface SavedJobRef extends JobPosition {
  /** The timestamp of the job's record. */
  readonly timestamp: number;
  /**
   * A leader epoch in which the partition held the job. It lets a broker detect that a later failover
   * has lost the job.
   */
  readonly leaderEpoch?: number | undefined;
  readonly jobId?: string | undefined;
}

/** Names one job: by its id, by the receipt of its send, by its position, or by the `Job` itself. */
export type JobRef =
  | string
  | { readonly jobId: string }
  | {
      readonly topic: string;
      readonly partition: number;
      readonly offset: number | undefined;
      readonly jobId?: string | undefined;
      /** The record's timestamp. It tells this job from others that have the same id, or later get its offset. */
      readonly timestamp?: number | undefined;
      /**
       * A leader epoch in which the partition held the job. It lets a broker detect that a later
       * failover has lost the job.
       */
      readonly leaderEpoch?: number | undefined;
    };

export interface JobStatus<Result = unknown> {
  /**
   * The job's current state, or how it ended. "finished": the job has left the queue, but had no id or
   * ended too long ago to tell how. "unknown": the queue has no such job.
   */
  readonly state: JobState | JobEnding | "finished" | "unknown";
  /** Whether the job has left the queue. */
  readonly isFinished: boolean;
  /**
   * Where the job's record is. Undefined for an unknown id, and if the log has lost the job and another
   * record has its offset.
   */
  readonly position: JobPosition | undefined;
  readonly deliveryCount: number;
  /** When a delayed job is due, in milliseconds since the Unix epoch. */
  readonly dueTimeMs: number | undefined;
  /** When the job expires, in milliseconds since the Unix epoch. Known only while the job is unfinished. */
  readonly expiryTimeMs: number | undefined;
  /** The job's priority; higher ones run first. Known only while the job is unfinished. */
  readonly priority: number | undefined;
  /** The partition whose jobs a blocked job waits for, because its key moved when the topic grew. */
  readonly awaitedPartition?: number | undefined;
  /** The last value that a handler passed to `job.progress`. */
  readonly progress: unknown;
  /** When the job ended, in milliseconds since the Unix epoch, if known. */
  readonly endTimeMs: number | undefined;
  /** The last error of a dead-lettered or dropped job, or of an unfinished one while its leader remembers that. */
  readonly error: string | undefined;
  /** What the handler returned, if the job was sent with `keepResult`. */
  readonly result: Result | undefined;
  /**
   * Why a job that succeeded has no result, for example because its return value was too large or failed
   * its schema.
   */
  readonly resultError: string | undefined;
  /**
   * If this job was skipped as a duplicate, the position of the job that ran in its place, while the
   * queue remembers it.
   */
  readonly duplicateOf: JobPosition | undefined;
  /** The lines from `job.log`, each with its time. Absent if there are none. */
  readonly log?: readonly string[];
}

const unfinishedStates: readonly string[] = ["ready", "locked", "delayed", "blocked", "dead", "unfinished"];

export function isUnfinished({ state }: JobDescription): boolean {
  return unfinishedStates.includes(state);
}

export function toStatus(job: JobDescription): JobStatus {
  const { deliveryCount, dueTimeMs, expiryTimeMs, priority, endTimeMs } = job;
  const stored: StoredResult = decodeResult(job.result);
  return {
    state: job.state === "unfinished" ? "ready" : job.state,
    isFinished: !isUnfinished(job) && job.state !== "unknown",
    position: toPosition(job.position),
    deliveryCount,
    dueTimeMs,
    expiryTimeMs,
    priority,
    progress: decodeProgress(job.progress),
    endTimeMs,
    error: job.cause || undefined,
    result: stored.value,
    resultError: stored.problem,
    duplicateOf: toPosition(job.original),
    ...(job.awaitedPartition !== undefined && { awaitedPartition: job.awaitedPartition }),
    ...(job.log && { log: job.log.trimEnd().split("\n") }),
  };
}

export const unknownStatus: JobStatus = {
  state: "unknown",
  isFinished: false,
  position: undefined,
  deliveryCount: 0,
  dueTimeMs: undefined,
  expiryTimeMs: undefined,
  priority: undefined,
  progress: undefined,
  endTimeMs: undefined,
  error: undefined,
  result: undefined,
  resultError: undefined,
  duplicateOf: undefined,
};

/** Whether the queue knows nothing of the job's fate: it neither holds the job nor remembers how it ended. */
export function isForgotten({ state }: JobStatus): boolean {
  return state === "unknown" || state === "finished";
}

/** Fills in a job's status from its dead letter, which may outlast the queue's own memory of how the job ended. */
export function withLetter(status: JobStatus, { origin, deliveryCount, error, record }: PeekedJob): JobStatus {
  const ending = { state: "deadLettered", isFinished: true, endTimeMs: record.timestamp } as const;
  return { ...status, ...ending, position: origin as JobStatus["position"], deliveryCount, error };
}

function toPosition(position: JobDescription["position"]): JobPosition | undefined {
  return position && { topic: position.topicName, partition: position.id.partition, offset: position.offset };
}

/**
 * Thrown when a job's result is awaited, but the job has ended without one or is unknown. Waiting longer
 * does not help.
 */
export class JobError extends Error {
  static {
    brandClass(JobError, "JobError");
  }

  override readonly name = "JobError";
  /** How the job ended. "accepted" means that it succeeded, and only its result is missing. */
  readonly state: JobStatus["state"];
  readonly status: JobStatus;

  /**
   * Creates the error, with a message that says how the job ended.
   * @param subject starts the message, as in `job "a" of queue mailer`.
   */
  constructor(subject: string, status: JobStatus) {
    super(`${subject} ${explain(status)}`);
    this.state = status.state;
    this.status = status;
  }
}

function explain({ state, deliveryCount, error = "the cause is no longer kept", resultError }: JobStatus): string {
  const attempts = `${deliveryCount} ${deliveryCount === 1 ? "delivery" : "deliveries"}`;
  switch (state) {
    case "accepted":
      return `succeeded, but has no result: ${resultError ?? "it was sent without keepResult"}`;
    case "deadLettered":
      return `was dead-lettered after ${attempts}: ${error}`;
    case "dropped":
      return `failed and was dropped after ${attempts}: ${error}`;
    case "expired":
      return "has expired";
    case "filtered":
      return "was skipped by the queue's share.filter";
    case "removed":
      return "was removed by a purge or a reset, or with its record or its queue";
    case "deduplicated":
      return "was a duplicate, and the job that ran in its place ended too long ago";
    case "finished":
    case "unknown":
      return "is not known: it was not added to this queue, its transaction has not committed, it ended too long ago, or it came from a send with neither jobId nor keepResult";
    default:
      return `was ${state}`;
  }
}

/**
 * Whether a job call failed because its topic does not exist. A retry cannot help, since the broker
 * catches up with the controller before it reports this.
 */
export function isTopicGone({ code }: ClusterError): boolean {
  return code === "UNKNOWN_TOPIC_ID" || code === "UNKNOWN_TOPIC_OR_PARTITION";
}
