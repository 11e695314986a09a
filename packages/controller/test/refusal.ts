// Captures the error that a decision throws.

import type { Outcome } from "@varve/api";
import { ClusterError } from "@varve/model";

/** Code and message of what `decide` throws. */
export function rejection(decide: () => unknown): readonly [string, string] {
  try {
    decide();
  } catch (error) {
    if (error instanceof ClusterError) return [error.code, error.message];
    throw error;
  }
  throw new Error("the decision was not rejected");
}

/** Each outcome's value, or its error code. */
export function values<Value>(outcomes: readonly Outcome<Value>[]): readonly (Value | string)[] {
  return outcomes.map((outcome) => (outcome.kind === "ok" ? outcome.value : outcome.failure.code));
}
