// The error class that carries a code of the error table, and the same error as a value.

import { brandClass } from "./brand.ts";
import { type ErrorCode, errorTable } from "./error-table.ts";

/** Tells apart the causes that share an error code. A reason with a dot names the topic config that was violated. */
export type ErrorReason =
  | "max.message.bytes"
  | "segment.bytes"
  | "cleanup.policy"
  | "key.index"
  /** A key's version is malformed, or belongs to another key or topic. */
  | "version"
  | "message.timestamp.before.max.ms"
  | "message.timestamp.after.max.ms"
  /** The partition's end offset is unknown until more replicas are in sync. */
  | "min.insync.replicas"
  /** The leader rejected the batch before appending it. Other storage errors can follow an append. */
  | "disk-full"
  /** The topic is about to grow. The batch was not appended, and must be retried as it is. */
  | "topic-growing"
  /** The batch's records were placed under a former partition count. No attempt was or will be stored. */
  | "topic-grown"
  /**
   * The member that holds a group instance id has sent no heartbeat to this coordinator, so its session may yet
   * time out.
   */
  | "holder-unconfirmed"
  /** A dead letter came from a topic that its queue or group does not read. */
  | "orphaned-letter"
  | "connection-quota"
  | "client-certificate"
  | "unknown-access-key"
  | "wrong-signature"
  | "connection-broken"
  | "unknown-method";

/** What a program needs to know about an error beyond its code. A newer peer may send other reasons. */
export interface ErrorDetails {
  readonly reason: ErrorReason;
  /** The value of the topic setting that the request has violated, in bytes, milliseconds or replicas. */
  readonly limit?: number;
  /** The broker's wall-clock time when it rejected a record's timestamp. */
  readonly nowMs?: number;
  /** Whether every broker of the cluster reads batches of any compression ratio. */
  readonly allowsAnyRatio?: boolean;
  /** With the reason "min.insync.replicas": the brokers whose replicas are out of sync. */
  readonly awaitedBrokers?: readonly number[];
}

/** A failed operation. Programs should match on `code`; the text of `message` may change. */
export class ClusterError extends Error {
  static {
    brandClass(ClusterError, "ClusterError");
  }

  override readonly name: string = "ClusterError";
  readonly code: ErrorCode;
  declare readonly details?: ErrorDetails;

  constructor(code: ErrorCode, message: string, options?: { cause?: unknown; details?: ErrorDetails | undefined }) {
    super(message, options);
    this.code = code;
    if (options?.details !== undefined) this.details = options.details;
  }

  /** Whether the failure may be temporary, so that the same call could succeed later. */
  get retriable(): boolean {
    return errorTable[this.code].retriable;
  }

  /** What the code means and what to do about it. */
  get help(): string {
    return errorTable[this.code].about;
  }
}

/** The error of one item, such as a partition, in an otherwise successful response. */
export interface Failure {
  readonly code: ErrorCode;
  readonly message: string;
  readonly details?: ErrorDetails;
}

/** Converts any thrown value to a `Failure`. Anything but a `ClusterError` becomes UNKNOWN_SERVER_ERROR. */
export function toFailure(error: unknown): Failure {
  if (error instanceof ClusterError) return failureOf(error);
  return { code: "UNKNOWN_SERVER_ERROR", message: error instanceof Error ? error.message : String(error) };
}

/** Converts a `ClusterError` to a `Failure`, and rethrows anything else, so that handlers cannot swallow bugs. */
export function failureOf(error: unknown): Failure {
  if (!(error instanceof ClusterError)) throw error;
  const { code, message, details } = error;
  return details === undefined ? { code, message } : { code, message, details };
}

export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): error is ClusterError {
  return error instanceof ClusterError && codes.includes(error.code);
}

/** Returns a rejection handler that turns a `ClusterError` with this code into undefined. */
export function ignoring(code: ErrorCode): (error: unknown) => undefined {
  return (error) => {
    if (!hasCode(error, code)) throw error;
  };
}

/** Converts a failure value to an error that can be thrown. */
export function errorOf({ code, message }: Failure): ClusterError {
  return new ClusterError(code, message);
}

/** Throws the failure as a `ClusterError`, if there is one. */
export function throwIfFailed(failure: Failure | undefined): void {
  if (failure !== undefined) throw errorOf(failure);
}
