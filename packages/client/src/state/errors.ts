// The errors of pipelines with state.

import { ClusterError } from "@varve/model";

/**
 * - partition-count: the inputs differ in their partition counts, or a count has changed.
 * - schema: a stored value does not fit its schema.
 * - definition: the state was written by another kind of pipeline, or for other windows.
 * - rewound: the group's offsets are behind records that the state already includes.
 * - changelog: the changelog was deleted, is not compacted, or has an unknown format.
 * - store: the disk store cannot be opened, read or written.
 */
export type StateErrorReason = "partition-count" | "schema" | "definition" | "rewound" | "changelog" | "store";

/** Continuing would give wrong results. It ends the pipeline, whatever `retry` and `deadLetter` say. */
export class StateError extends Error {
  override readonly name = "StateError";
  readonly reason: StateErrorReason;

  constructor(id: string, reason: StateErrorReason, problem: string, options?: ErrorOptions) {
    super(`pipeline ${id}: ${problem}`, options);
    this.reason = reason;
  }
}

export function rebuildAdvice(id: string): string {
  return `stop every instance and call rebuildState(varve, "${id}")`;
}

export function invalidConfig(message: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", message);
}
