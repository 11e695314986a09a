// Turns the source's error codes into messages for an operator.

import type { Outcome } from "@varve/api";
import { ClusterError, type ErrorCode, errorName } from "@varve/model";

/**
 * Builds the error for a source cluster's error code.
 * @param operation the ACL operation that the request needs, by Kafka's name.
 * @param resource such as `topic orders`.
 */
export function sourceError(
  errorCode: number,
  operation: string,
  resource: string,
  detail?: string | null,
): ClusterError {
  const code = errorName(errorCode);
  if (code.endsWith("_AUTHORIZATION_FAILED"))
    return new ClusterError(code, `the source denies ${operation} on ${resource}; allow it for the mirror's user`);
  const name = code === "UNKNOWN_SERVER_ERROR" ? `error ${errorCode}` : code;
  return new ClusterError(code, `the source responded with ${name} for ${resource}${detail ? `: ${detail}` : ""}`);
}

export function ok<Value>(value: Value): Outcome<Value> {
  return { kind: "ok", value };
}

export function failed({ code, message }: { readonly code: ErrorCode; readonly message: string }): Outcome<never> {
  return { kind: "failed", failure: { code, message } };
}

export function omitted(resource: string): Outcome<never> {
  return failed({ code: "UNKNOWN_SERVER_ERROR", message: `the source's response has no valid entry for ${resource}` });
}
