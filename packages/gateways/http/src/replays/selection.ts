// Turns a request's range and filter into replay's `Selection`, and replay's errors into problems.

import type { ErrorCode } from "@varve/model";
import { type Bound, ReplayError, type ReplayErrorKind, type Selection } from "@varve/replay";
import type { ReplayRange } from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import { requirePermission } from "../admin/permissions.ts";
import { HttpError } from "../problem.ts";
import { parseBound } from "../records/positions.ts";

/**
 * Converts a request's range to a replay's selection. Its filter is unchecked, so give the replay
 * `compileBoundedFilter` too.
 * @throws {ClusterError} for a bad position, or a topic that the caller may not read.
 */
export function toSelection(caller: Caller, body: ReplayRange, nowMs: number): Selection {
  const { topic, from = "start", until = "end", handledBy, partitions, skipExpired } = body;
  requirePermission(caller, "read", { type: "topic", name: topic });
  const where = body.filter?.trim() || undefined;
  const toBound = (name: string, given: typeof from): Bound => {
    if (typeof given !== "string") return given;
    const parsed = parseBound(name, given, nowMs);
    // A relative time stays relative, so that the same request names the same replay later.
    return /^(-|now$)/.test(given) ? (given as Bound) : parsed;
  };
  const bounds = { from: toBound("from", from), until: toBound("until", until) };
  return { topic, ...bounds, handledBy, partitions, where, skipExpired };
}

const badRequest = [400, "INVALID_REQUEST", "Correct the request. Nothing was changed."] as const;
const problems: { readonly [Kind in ReplayErrorKind]?: readonly [status: number, code: ErrorCode, advice: string] } = {
  "not-found": [404, "GROUP_ID_NOT_FOUND", "Check the group's name, and that it reads this topic."],
  expired: [409, "OFFSET_OUT_OF_RANGE", "Choose a later start, or choose to skip deleted records."],
  locked: [409, "DUPLICATE_RESOURCE", "Nothing was changed."],
  stale: [409, "INCONSISTENT_TOPIC_ID", "Start the replay again."],
  "outdated-plan": [409, "INCONSISTENT_TOPIC_ID", "Make a new plan. Nothing was changed."],
  rejected: [400, "INVALID_RECORD", "Change the target's settings, or leave the record out with a filter."],
};

/** @param adviceByKind replaces the usual advice for some kinds of error. */
export function rethrowAsProblem(
  error: unknown,
  adviceByKind: { readonly [Kind in ReplayErrorKind]?: string } = {},
): never {
  if (!(error instanceof ReplayError)) throw error;
  const [status, code, advice] = problems[error.kind] ?? badRequest;
  throw new HttpError(status, code, error.message, { advice: adviceByKind[error.kind] ?? advice });
}
