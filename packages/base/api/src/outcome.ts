// The per-item result that batched operations share.

import type { Failure } from "@varve/model";

/** The result for one item of a batched request. */
export type Outcome<T> =
  | { readonly kind: "ok"; readonly value: T }
  | { readonly kind: "failed"; readonly failure: Failure };
