// Maps between `ClusterError` and stream statuses. A status carries the exact error name, plus a
// gRPC code for proxies and generic clients.

import { ClusterError, CorruptionError, type ErrorCode, errorTable, InvariantError } from "@varve/model";
import type { StatusName, StreamStatus } from "@varve/runtime";
import { ConnectionQuotaError, ProxyDenialError, TlsError } from "./access-errors.ts";

/**
 * A stream's final status that may come from this process rather than the peer, and then carries the error that
 * caused it.
 */
export interface LocalStatus extends StreamStatus {
  readonly cause?: unknown;
}

/**
 * The gRPC status for each error code. Unlisted errors map to UNAVAILABLE if retriable, otherwise to
 * FAILED_PRECONDITION.
 */
const statusNames: Readonly<Partial<Record<ErrorCode, StatusName>>> = {
  UNKNOWN_SERVER_ERROR: "INTERNAL",
  OFFSET_OUT_OF_RANGE: "OUT_OF_RANGE",
  CORRUPT_MESSAGE: "DATA_LOSS",
  UNKNOWN_TOPIC_OR_PARTITION: "NOT_FOUND",
  UNKNOWN_TOPIC_ID: "NOT_FOUND",
  REQUEST_TIMED_OUT: "DEADLINE_EXCEEDED",
  MESSAGE_TOO_LARGE: "INVALID_ARGUMENT",
  RECORD_LIST_TOO_LARGE: "INVALID_ARGUMENT",
  INVALID_TOPIC_EXCEPTION: "INVALID_ARGUMENT",
  INVALID_REQUIRED_ACKS: "INVALID_ARGUMENT",
  INVALID_TIMESTAMP: "INVALID_ARGUMENT",
  INVALID_PARTITIONS: "INVALID_ARGUMENT",
  INVALID_REPLICATION_FACTOR: "INVALID_ARGUMENT",
  INVALID_REPLICA_ASSIGNMENT: "INVALID_ARGUMENT",
  INVALID_CONFIG: "INVALID_ARGUMENT",
  INVALID_REQUEST: "INVALID_ARGUMENT",
  INVALID_RECORD: "INVALID_ARGUMENT",
  DUPLICATE_RESOURCE: "INVALID_ARGUMENT",
  INVALID_GROUP_ID: "INVALID_ARGUMENT",
  GROUP_ID_NOT_FOUND: "NOT_FOUND",
  TRANSACTIONAL_ID_NOT_FOUND: "NOT_FOUND",
  INVALID_TRANSACTION_TIMEOUT: "INVALID_ARGUMENT",
  TOPIC_AUTHORIZATION_FAILED: "PERMISSION_DENIED",
  GROUP_AUTHORIZATION_FAILED: "PERMISSION_DENIED",
  CLUSTER_AUTHORIZATION_FAILED: "PERMISSION_DENIED",
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: "PERMISSION_DENIED",
  SASL_AUTHENTICATION_FAILED: "UNAUTHENTICATED",
  UNSUPPORTED_SASL_MECHANISM: "UNAUTHENTICATED",
  ILLEGAL_SASL_STATE: "UNAUTHENTICATED",
  UNACCEPTABLE_CREDENTIAL: "INVALID_ARGUMENT",
  RESOURCE_NOT_FOUND: "NOT_FOUND",
  UNSUPPORTED_VERSION: "UNIMPLEMENTED",
  TOPIC_ALREADY_EXISTS: "ALREADY_EXISTS",
  POLICY_VIOLATION: "RESOURCE_EXHAUSTED",
  THROTTLING_QUOTA_EXCEEDED: "RESOURCE_EXHAUSTED",
};

/** The error code for a gRPC status that has no Varve error name, such as one from a proxy or from grpc-js. */
const errorCodes: Readonly<Partial<Record<StatusName, ErrorCode>>> = {
  INVALID_ARGUMENT: "INVALID_REQUEST",
  DEADLINE_EXCEEDED: "REQUEST_TIMED_OUT",
  NOT_FOUND: "UNKNOWN_TOPIC_OR_PARTITION",
  ALREADY_EXISTS: "TOPIC_ALREADY_EXISTS",
  PERMISSION_DENIED: "TOPIC_AUTHORIZATION_FAILED",
  UNAUTHENTICATED: "SASL_AUTHENTICATION_FAILED",
  RESOURCE_EXHAUSTED: "THROTTLING_QUOTA_EXCEEDED",
  OUT_OF_RANGE: "OFFSET_OUT_OF_RANGE",
  UNIMPLEMENTED: "UNSUPPORTED_VERSION",
};

export const okStatus: StreamStatus = { status: "OK", message: "" };

export function failedStatus(error: ErrorCode, message: string): StreamStatus {
  const status = statusNames[error] ?? (errorTable[error].retriable ? "UNAVAILABLE" : "FAILED_PRECONDITION");
  return { status, message, error };
}

/** The status for an API failure. Throws as `toClusterError`. */
export function errorStatus(error: unknown): StreamStatus {
  const { code, message, details } = toClusterError(error);
  return { ...failedStatus(code, message), ...(details && { reason: details.reason }) };
}

/** Converts an API failure. Rethrows invariant and corruption errors, which must end the process. */
export function toClusterError(error: unknown): ClusterError {
  if (error instanceof ClusterError) return error;
  if (error instanceof InvariantError || error instanceof CorruptionError) throw error;
  return new ClusterError("UNKNOWN_SERVER_ERROR", error instanceof Error ? error.message : String(error), {
    cause: error,
  });
}

/**
 * The error for requests still pending when a stream ends.
 * @param address the peer, for the error message.
 */
export function fromStatus(status: LocalStatus, address: string): ClusterError {
  const details = status.reason && { reason: status.reason };
  if (status.isTlsFailure) return new TlsError(`${address}: ${status.message}`, details);
  if (status.reason === "connection-quota") return new ConnectionQuotaError(`${address}: ${status.message}`);
  const named =
    status.error !== undefined && Object.hasOwn(errorTable, status.error) ? (status.error as ErrorCode) : undefined;
  const code = named ?? errorCodes[status.status] ?? "NETWORK_EXCEPTION";
  const text = `${address}: ${status.message === "" ? `the stream ended with ${status.status}` : status.message}`;
  if (status.error === undefined && status.status === "PERMISSION_DENIED") return new ProxyDenialError(text);
  if (named === undefined && status.status === "UNIMPLEMENTED") {
    const message = `${text}; if this node runs an older version of Varve, upgrade it`;
    return new ClusterError(code, message, { details: { reason: "unknown-method" } });
  }
  return new ClusterError(code, text, "cause" in status ? { cause: status.cause, details } : { details });
}
