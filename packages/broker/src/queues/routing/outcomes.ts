// Builds the per-item results of queue requests.

import type { Outcome } from "@varve/api";
import { type Failure, failureOf } from "@varve/model";

export function failed(failure: Failure): Outcome<never> {
  return { kind: "failed", failure };
}

/** Turns a promise's value or `ClusterError` into an `Outcome`. Any other error is rethrown. */
export function outcomeOf<T>(work: Promise<T>): Promise<Outcome<T>> {
  return work.then(
    (value) => ({ kind: "ok", value }),
    (error) => failed(failureOf(error)),
  );
}
