// Encodes and decodes heartbeats. Each is encoded as a message of one element: protobuf merges
// concatenated messages, so a batch is just their bytes back to back.

import {
  type GroupHeartbeatRequest,
  type GroupHeartbeatResponse,
  type Outcome,
  type PartitionRestore,
  staticLeaveEpoch,
} from "@varve/api";
import type { ErrorReason } from "@varve/model";
import { type contract, groupMethods } from "@varve/proto";
import { atLeast, bounded, fromOutcome, invalidRequest, toOutcome } from "../admin/values.ts";
import { adminRequestBytesMax, entriesMax, groupPartitionsMax } from "../limits.ts";
import { fromTopics, toAssignedTopics, toSettings, toTopicPartitions } from "../operations/values/groups.ts";
import { WireReader } from "../wire/wire-reader.ts";

const codec = groupMethods.Heartbeat;

export interface HeartbeatResult {
  readonly correlation: number;
  readonly outcome: Outcome<GroupHeartbeatResponse>;
}

/**
 * Encodes one heartbeat.
 * @throws {ClusterError} INVALID_REQUEST if the server would end the shared stream over its size.
 */
export function encodeHeartbeat(correlation: number, request: GroupHeartbeatRequest): Uint8Array {
  const owned = request.owned && { topics: fromTopics(request.owned) };
  return checkSize(codec.request.encode({ heartbeats: [{ ...request, correlation, owned }] }));
}

/**
 * Decodes a message of heartbeats.
 * @throws {ClusterError} INVALID_REQUEST for a malformed or oversized message.
 */
export function decodeHeartbeats(bytes: Uint8Array): readonly contract.MemberHeartbeat[] {
  // Count first: an empty element takes two bytes on the wire and a whole object in memory.
  const reader = new WireReader(checkSize(bytes));
  for (let count = 0; reader.more; count += 1) {
    if (count === entriesMax) throw invalidRequest(`a message has more than ${entriesMax} heartbeats`);
    reader.skip(reader.tag());
  }
  return codec.request.decode(bytes).heartbeats;
}

/**
 * Validates a decoded heartbeat.
 * @param clientHost from the connection, whatever the message claims.
 * @throws {ClusterError} for an invalid value, which fails only this heartbeat.
 */
export function toHeartbeatRequest(
  message: contract.MemberHeartbeat,
  clientHost: string | undefined,
): GroupHeartbeatRequest {
  return {
    groupId: message.groupId,
    memberId: message.memberId,
    memberEpoch: atLeast(staticLeaveEpoch, message.memberEpoch, "member_epoch"),
    assignmentVersion: atLeast(0, message.assignmentVersion, "assignment_version"),
    settings: message.settings === null ? undefined : toSettings(message.settings, clientHost),
    owned: message.owned === null ? undefined : toTopicPartitions(message.owned.topics),
    waitMs: atLeast(0, message.waitMs, "wait_ms"),
    reason: message.reason,
    ...(message.appliesRepairs === true && { appliesRepairs: true }),
    ...(message.deadLetterTopic !== undefined && { deadLetterTopic: message.deadLetterTopic }),
    ...(message.restores.length > 0 && {
      restores: bounded(message.restores, "restores", groupPartitionsMax).map(toRestore),
    }),
  };
}

function toRestore({ partition, done, total }: contract.PartitionRestore): PartitionRestore {
  return { partition, done: atLeast(0, done, "done"), total: atLeast(done, total, "total") };
}

export function encodeResult({ correlation, outcome }: HeartbeatResult): Uint8Array {
  const result = fromOutcome(outcome, (value) => ({
    ...value,
    assignment: value.assignment && { topics: fromTopics(value.assignment) },
  }));
  const errorReason = outcome.kind === "failed" ? outcome.failure.details?.reason : undefined;
  return codec.response.encode({ results: [{ ...result, correlation, errorReason }] });
}

export function decodeResults(bytes: Uint8Array): readonly HeartbeatResult[] {
  return codec.response.decode(bytes).results.map((result) => {
    const { correlation, errorReason } = result;
    const outcome = toOutcome(result, ({ memberEpoch, assignmentVersion, assignment }) => ({
      memberEpoch,
      assignmentVersion: atLeast(0, assignmentVersion, "assignment_version"),
      assignment: assignment === null ? undefined : toAssignedTopics(assignment.topics),
    }));
    if (outcome.kind !== "failed" || !errorReason) return { correlation, outcome };
    const failure = { ...outcome.failure, details: { reason: errorReason as ErrorReason } };
    return { correlation, outcome: { kind: "failed", failure } };
  });
}

/** Removes as many items from the front of `queue` as fit into one message, and returns its parts. */
export function takeMessage<Item>(queue: Set<Item>, encode: (item: Item) => Uint8Array): readonly Uint8Array[] {
  const parts: Uint8Array[] = [];
  let byteLength = 0;
  for (const item of queue) {
    const part = encode(item);
    byteLength += part.length;
    if (parts.length > 0 && byteLength > adminRequestBytesMax) break;
    queue.delete(item);
    if (parts.push(part) === entriesMax) break;
  }
  return parts;
}

function checkSize(bytes: Uint8Array): Uint8Array {
  if (bytes.length <= adminRequestBytesMax) return bytes;
  throw invalidRequest(`the heartbeat message has ${bytes.length} bytes, the limit is ${adminRequestBytesMax}`);
}
