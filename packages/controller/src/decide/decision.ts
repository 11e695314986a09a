// The result of a controller operation, like KRaft's ControllerResult. Each operation is a pure
// function from image and request to records and response.

import type { Outcome } from "@varve/api";
import type { MetadataRecord } from "@varve/metadata";
import { failureOf } from "@varve/model";

/**
 * Records to append atomically, and the response to send once they commit. A failed operation
 * throws `ClusterError` instead, which is also held until the state it saw commits.
 */
export interface Decision<Response> {
  readonly records: readonly MetadataRecord[];
  readonly response: Response;
}

/** Runs one item of a request, turning a `ClusterError` into a per-item failure. */
export function outcomeOf<Value>(decide: () => Value): Outcome<Value> {
  try {
    return { kind: "ok", value: decide() };
  } catch (error) {
    return { kind: "failed", failure: failureOf(error) };
  }
}
