// Converts and validates the values that several queue messages share.

import type { Outcome, QueueMember, QueuePartitionStatus, QueueProblem } from "@varve/api";
import type { contract } from "@varve/proto";
import { bounded, fromOutcome, invalidRequest, toOffset, toOutcome, toSafeInteger } from "../admin/values.ts";
import { groupTopicsMax } from "../limits.ts";

/** protobufjs may return a `Buffer`, whose `slice` does not copy, or an array for an absent field. */
export function toBytes(field: Uint8Array): Uint8Array {
  return field.length === 0 ? new Uint8Array(0) : new Uint8Array(field.buffer, field.byteOffset, field.length);
}

export function toMember(message: contract.QueueMember | null): QueueMember {
  if (message === null) throw invalidRequest("member is required");
  const { memberId, clientId, clientHost, topicNames } = message;
  return { memberId, clientId, clientHost, topicNames: bounded(topicNames, "topic_names", groupTopicsMax) };
}

export function toStatus(message: contract.QueuePartitionStatus | null): Outcome<QueuePartitionStatus> {
  if (message === null) throw invalidRequest("status is required");
  return toOutcome(message, ({ startOffset, depth, locked, delayed, oldestAgeMs, ...rest }) => ({
    startOffset: toOffset(startOffset, "start_offset"),
    depth: toSafeInteger(depth, "depth"),
    locked: toSafeInteger(locked, "locked"),
    delayed: toSafeInteger(delayed, "delayed"),
    oldestAgeMs: toSafeInteger(oldestAgeMs, "oldest_age_ms"),
    heldBack: toSafeInteger(rest.heldBack, "held_back"),
    deadLettered: toSafeInteger(rest.deadLettered, "dead_lettered"),
    dropped: toSafeInteger(rest.dropped, "dropped"),
    removed: toSafeInteger(rest.removed, "removed"),
    idleMs: toSafeInteger(rest.idleMs, "idle_ms"),
    problems: rest.problems.map(toProblem),
    lastError: rest.lastError,
  }));
}

/** Kinds from a newer broker pass through. */
export function toProblem({ kind, what, next }: contract.QueueProblem): QueueProblem {
  return { kind: kind as QueueProblem["kind"], what, next };
}

export function fromStatus(outcome: Outcome<QueuePartitionStatus>): contract.QueuePartitionStatusInput {
  return fromOutcome(outcome, (status) => status);
}
