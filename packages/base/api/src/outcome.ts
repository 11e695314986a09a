// The per-item result that batched operations share.

import { errorOf, type Failure, failureOf } from "@varve/model";

/** The result for one item of a batched request. */
export type Outcome<T> =
  { readonly kind: "ok"; readonly value: T } | { readonly kind: "failed"; readonly failure: Failure };

/** Runs one item of a request, turning a `ClusterError` into a per-item failure. */
export function outcomeOf<Value>(decide: () => Value): Outcome<Value> {
  try {
    return { kind: "ok", value: decide() };
  } catch (error) {
    return { kind: "failed", failure: failureOf(error) };
  }
}

/** Returns an item's value. @throws {ClusterError} its failure, or if the response has left the item out. */
export function unwrap<Value>(outcome: Outcome<Value> | undefined): Value {
  if (outcome?.kind === "ok") return outcome.value;
  throw errorOf(outcome?.failure ?? { code: "UNKNOWN_SERVER_ERROR", message: "the response left it out" });
}
