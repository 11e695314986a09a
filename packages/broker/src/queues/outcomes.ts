// Builds the per-item results of queue requests.

import type { Outcome } from "@varve/api";
import { type Failure, failureOf } from "@varve/model";

export function failed(failure: Failure): Outcome<never> {
  return { kind: "failed", failure };
}

/** Rethrows anything other than a `ClusterError`. */
export function outcomeOf<T>(work: Promise<T>): Promise<Outcome<T>> {
  return work.then(
    (value) => ({ kind: "ok", value }),
    (error) => failed(failureOf(error)),
  );
}
