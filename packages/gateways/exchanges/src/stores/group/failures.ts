// Turns the cluster's errors into the model's, and retries those of a failover.

import { ClusterError, type ErrorCode, type Failure, hasCode } from "@varve/model";
import { type Clock, retry } from "@varve/runtime";
import { ExchangeError, type ExchangeErrorKind } from "../../errors.ts";

const retryMs = 200;
const kinds: { readonly [Code in ErrorCode]?: ExchangeErrorKind } = {
  MESSAGE_TOO_LARGE: "too-large",
  RECORD_LIST_TOO_LARGE: "too-large",
  INVALID_RECORD: "precondition",
  INVALID_CONFIG: "precondition",
  INVALID_TOPIC_EXCEPTION: "precondition",
  POLICY_VIOLATION: "limit",
  THROTTLING_QUOTA_EXCEEDED: "limit",
};

export function errorOfFailure({ code, message }: Failure): ExchangeError {
  return new ExchangeError(kinds[code] ?? "unavailable", message);
}

/**
 * Converts a `ClusterError` to an `ExchangeError`. Anything else, such as a signal's reason or a bug, stays as
 * it is.
 */
export function translated(error: unknown): unknown {
  return error instanceof ClusterError ? errorOfFailure(error) : error;
}

/** Repeats `work` after a retriable error, until the signal aborts. @throws {ExchangeError} */
export async function retrying<Result>(
  clock: Clock,
  signal: AbortSignal,
  work: () => Promise<Result>,
): Promise<Result> {
  let last: unknown;
  const shouldRetry = (error: unknown) => {
    last = error;
    return (error instanceof ClusterError && error.retriable) || hasCode(error, "BROKER_NOT_AVAILABLE");
  };
  // After an abort, the last error says more than the signal's reason.
  return retry(work, { clock, signal, backoff: retryMs, shouldRetry }).catch(() => Promise.reject(translated(last)));
}

export function deletedError({ name }: { readonly name: string }): ExchangeError {
  return new ExchangeError("not-found", `queue '${name}' was deleted`);
}
