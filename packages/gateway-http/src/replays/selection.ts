// Turns a request's range and filter into replay's `Selection`, and replay's errors into problems.

import type { ErrorCode } from "@varve/model";
import { type Bound, ReplayError, type ReplayErrorKind, type Selection } from "@varve/replay";
import type { Caller } from "../access/caller.ts";
import { requirePermission } from "../admin/permissions.ts";
import { groupId, partitionNumbers, position } from "../admin/schemas.ts";
import { HttpError } from "../problem.ts";
import { parsePlace } from "../records/positions.ts";
import { boolean, object, type Schema, text, topicName } from "../schemas.ts";

export interface SelectionBody {
  readonly topic: string;
  readonly from?: string | { readonly group: string };
  readonly until?: string | { readonly group: string };
  readonly partitions?: readonly number[];
  readonly filter?: string;
  readonly skipExpired?: boolean;
}

function bound(about: string): Schema {
  const description = `${position.description} An object names a group's committed offsets. ${about}`;
  return { ...object({ group: groupId }), type: ["string", "object"], description, examples: position.examples };
}

export function selectionSchema(required: Readonly<Record<string, Schema>> = {}, optional: Readonly<Record<string, Schema>> = {}): Schema {
  return object(
    { topic: topicName, ...required },
    {
      from: bound("Default: start."),
      until: { ...bound("Exclusive. Default: end."), examples: ["end"] },
      partitions: partitionNumbers,
      filter: text("A CEL expression, as for reading records."),
      skipExpired: boolean("Skips offsets that retention has deleted instead of failing."),
      ...optional,
    },
  );
}

/**
 * The filter is unchecked: give replay `compileBoundedFilter` with it.
 * @throws {ClusterError} for a bad position, or a topic that the caller may not read.
 */
export function toSelection(caller: Caller, body: SelectionBody, nowMs: number): Selection {
  const { topic, from = "start", until = "end", partitions, skipExpired } = body;
  requirePermission(caller, "read", { type: "topic", name: topic });
  const where = body.filter?.trim() || undefined;
  const toBound = (name: string, given: typeof from): Bound => (typeof given === "string" ? parsePlace(name, given, nowMs) : given);
  return { topic, from: toBound("from", from), until: toBound("until", until), partitions, where, skipExpired };
}

const problems: { readonly [Kind in ReplayErrorKind]?: readonly [status: number, code: ErrorCode, advice: string] } = {
  "not-found": [404, "GROUP_ID_NOT_FOUND", "GET /v1/groups lists the groups with their topics."],
  expired: [409, "OFFSET_OUT_OF_RANGE", "Set skipExpired to continue with the records that are left."],
  stale: [409, "INCONSISTENT_TOPIC_ID", "Start again with the new topic."],
  rejected: [400, "INVALID_RECORD", "Change the target's settings, or leave the record out with a filter."],
};

export function rethrowAsProblem(error: unknown): never {
  if (!(error instanceof ReplayError)) throw error;
  const [status, code, advice] = problems[error.kind] ?? [400, "INVALID_REQUEST", "Correct the request. Nothing was changed."];
  throw new HttpError(status, code, error.message, { advice });
}
