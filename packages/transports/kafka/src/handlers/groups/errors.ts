// Chooses the error codes of group responses. Kafka clients treat a code that they do not expect
// from an API as fatal.

import type { Outcome } from "@varve/api";
import type { ErrorCode } from "@varve/model";
import { errorText, groupNotFoundText } from "../error-text.ts";
import { errorNumber } from "../values.ts";

export type Replacements = Readonly<Partial<Record<ErrorCode, ErrorCode>>>;

const everywhere: Replacements = {
  // The broker is closing the connection.
  NETWORK_EXCEPTION: "NOT_COORDINATOR",
  REQUEST_TIMED_OUT: "COORDINATOR_NOT_AVAILABLE",
};

export function errorCodeOf(outcome: Outcome<unknown>, replacements: Replacements = {}): number {
  if (outcome.kind === "ok") return 0;
  const code = everywhere[outcome.failure.code] ?? outcome.failure.code;
  return errorNumber(replacements[code] ?? code);
}

export function errorOf(
  outcome: Outcome<unknown>,
  replacements?: Replacements,
): { readonly errorCode: number; readonly errorMessage: string | null } {
  return {
    errorCode: errorCodeOf(outcome, replacements),
    errorMessage: outcome.kind === "ok" ? null : errorText(outcome.failure),
  };
}

/** Maps an outcome to the error fields of a response that describes a group. */
export function describeErrorOf(groupId: string, outcome: Outcome<unknown>): ReturnType<typeof errorOf> {
  const error = errorOf(outcome);
  return failedWith(outcome, "GROUP_ID_NOT_FOUND") ? { ...error, errorMessage: groupNotFoundText(groupId) } : error;
}

export function failedWith(outcome: Outcome<unknown>, code: ErrorCode): boolean {
  return outcome.kind === "failed" && outcome.failure.code === code;
}
