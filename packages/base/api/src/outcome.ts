// The per-item result that batched operations share.

import { type Failure, failureOf } from "@varve/model";

/** The result for one item of a batched request. */
export type Outcome<T> =
  | { readonly kind: "ok"; readonly value: T }
  | { readonly kind: "failed"; readonly failure: Failure };

/** Runs one item of a request, turning a `ClusterError` into a per-item failure. */
export function outcomeOf<Value>(decide: () => Value): Outcome<Value> {
  try {
    return { kind: "ok", value: decide() };
  } catch (error) {
    return { kind: "failed", failure: failureOf(error) };
  }
}
