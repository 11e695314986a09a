// The errors of pipelines with state.

import { brandClass, ClusterError } from "@varve/model";
import { describeValue } from "./describe-value.ts";

/**
 * Why a stateful pipeline cannot go on. "partition-count": equal keys are in different partitions, since partition
 * counts or partitioners differ or have changed. "schema": a stored value does not fit its schema. "definition":
 * the state was written by another kind of pipeline, or for other windows. "rewound": the group's offsets are
 * behind records that the state already includes. "changelog": the changelog was deleted, is not compacted, or has
 * an unknown format. "store": the disk store cannot be opened, read or written. "input": records were deleted
 * before the pipeline read them.
 */
export type StateErrorReason =
  "partition-count" | "schema" | "definition" | "rewound" | "changelog" | "store" | "input";

/** Ends a stateful pipeline that would give wrong results if it continued, whatever `retry` and `deadLetter` say. */
export class StateError extends Error {
  static {
    brandClass(StateError, "StateError");
  }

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

/**
 * Returns the advice to append to an error or warning when a stateful pipeline finds record keys in unexpected
 * partitions.
 */
export function repartitionAdvice(id: string): string {
  return `pass repartition: true, and before that runs, ${rebuildAdvice(id)}`;
}

export function invalidConfig(message: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", message);
}

/**
 * Validates boolean options.
 * @throws {ClusterError} INVALID_CONFIG unless each option is a boolean or undefined.
 */
export function checkBooleans(options: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(options))
    if (value !== undefined && typeof value !== "boolean")
      throw invalidConfig(`${name} is ${describeValue(value)}; expected true or false`);
}
