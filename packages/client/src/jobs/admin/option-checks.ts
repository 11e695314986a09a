// The bounds and checks of the options that `varve.admin.queues` takes.

import type { JobState } from "@varve/api";
import { ClusterError } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import { checkNames } from "../../base/options/option-names.ts";
import type { Bounds } from "../../base/options/options.ts";
import { jobStates, peekedJobsMax } from "../listing/peek.ts";

export const pageOptions = ["limit", "maxBytes", "after", "topics", "partitions"] as const;
export const peekBounds: Record<"limit" | "maxBytes", Bounds> = {
  limit: { default: 10, min: 1, max: peekedJobsMax, about: "Jobs to return." },
  maxBytes: {
    default: Number.MAX_SAFE_INTEGER,
    min: 1,
    max: Number.MAX_SAFE_INTEGER,
    about: "Bytes of jobs to return.",
  },
};
export const redriveBounds: Record<"limit", Bounds> = {
  limit: { default: Number.MAX_SAFE_INTEGER, min: 1, max: Number.MAX_SAFE_INTEGER, about: "Jobs to put back." },
};
export const pruneBounds: Record<"idleMs", Bounds> = {
  idleMs: {
    default: 86_400_000,
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    about: "How long a queue must have been unused.",
  },
};

/**
 * Rejects unknown options of an `admin.queues` call. With only a warning, a misspelt `topics` or
 * `dryRun` would make the call change more than was meant.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function rejectUnknown<Options extends CallOptions>(
  call: string,
  options: Options,
  known: readonly (keyof Options & string)[],
): void {
  checkNames(`queues.${call}`, options, [...known, "signal"]);
}

export function checkStates(states: readonly JobState[] | undefined): void {
  if (states === undefined) return;
  const isList = Array.isArray(states) && states.length > 0;
  const at = isList ? states.findIndex((state) => !jobStates.includes(state)) : 0;
  if (at < 0) return;
  const problem = isList
    ? `${describeValue(states[at])} is no state of an unfinished job`
    : "states is empty or no list";
  throw new ClusterError("INVALID_CONFIG", `${problem}; the states are ${jobStates.join(", ")}`);
}
