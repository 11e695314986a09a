// Translates between Kafka's ConsumerGroupHeartbeat and the coordinator's own heartbeat. Kafka
// clients poll, send only the fields that changed, and know no assignment version.

import {
  type AssignorName,
  type ConsumerHeartbeatRequest,
  type ConsumerHeartbeatResponse,
  type GroupHeartbeatRequest,
  joinEpoch,
  type MemberSettings,
  staticLeaveEpoch,
} from "@varve/api";
import { ClusterError, type GroupConfig } from "@varve/model";
import { byTopic, flatten, isSameSet } from "../assignment.ts";
import type { GroupRecord } from "../records/record.ts";
import type { Group } from "../state.ts";
import { epochOf } from "./rebalance.ts";
import { storableClientId } from "./validate.ts";

/** The heartbeat interval of a Kafka member that waits for another to give up partitions. */
const reconcilingIntervalMs = 200;

/**
 * Converts a Kafka consumer's heartbeat to Varve's own form. Kafka clients have one heartbeat in flight, so each
 * counts as having seen the latest assignment.
 */
export function toHeartbeat(
  group: Group | undefined,
  request: ConsumerHeartbeatRequest,
  config: GroupConfig,
): GroupHeartbeatRequest {
  const { groupId, memberId, memberEpoch, owned } = request;
  const assignmentVersion = group?.current.get(memberId)?.version ?? 0;
  const settings = mergeSettings(group?.members.get(memberId), request, config["consumer.session.timeout.ms"]);
  return { groupId, memberId, memberEpoch, assignmentVersion, settings, owned, waitMs: 0, reason: undefined };
}

/**
 * Returns the records that let a static member which has left rejoin under its old member id, as a Kafka client
 * does when it resubscribes.
 */
export function resumeStaticMember(
  group: Group | undefined,
  { groupId, memberId, memberEpoch }: GroupHeartbeatRequest,
): GroupRecord[] {
  const current = group?.current.get(memberId);
  if (group === undefined || memberEpoch !== joinEpoch || current?.epoch !== staticLeaveEpoch) return [];
  return [{ kind: "current", groupId, memberId, value: { ...current, epoch: epochOf(group) } }];
}

/**
 * Builds the response to a Kafka consumer's heartbeat.
 * @param versionBefore the member's assignment version when the request arrived.
 */
export function consumerResponse(
  group: Group,
  request: ConsumerHeartbeatRequest,
  versionBefore: number,
  { "consumer.heartbeat.interval.ms": stableIntervalMs }: GroupConfig,
): ConsumerHeartbeatResponse {
  const { memberId, memberEpoch, owned, rebalanceTimeoutMs } = request;
  const { epoch, version, assigned } = group.current.get(memberId)!;
  // After a lost response a client sends all its fields again.
  const mayBeBehind =
    epoch !== memberEpoch ||
    rebalanceTimeoutMs !== undefined ||
    (owned !== undefined && !isSameSet(assigned, flatten(owned)));
  return {
    memberId,
    memberEpoch: epoch,
    heartbeatIntervalMs:
      assigned.length < group.targets.get(memberId)!.length
        ? Math.min(reconcilingIntervalMs, stableIntervalMs)
        : stableIntervalMs,
    assignment: version !== versionBefore || mayBeBehind ? byTopic(assigned) : undefined,
  };
}

/**
 * Applies the fields that a Kafka heartbeat sets to a member's stored settings. Undefined if there is nothing to
 * update.
 */
function mergeSettings(
  stored: MemberSettings | undefined,
  request: ConsumerHeartbeatRequest,
  sessionTimeoutMs: number,
): MemberSettings | undefined {
  const { memberEpoch, topicNames, topicPattern, assignor, rackId, rebalanceTimeoutMs } = request;
  const isJoin = memberEpoch === joinEpoch;
  if (isJoin && (rebalanceTimeoutMs === undefined || (topicNames ?? topicPattern) === undefined)) {
    throw new ClusterError(
      "INVALID_REQUEST",
      "a heartbeat that joins must carry a rebalance timeout and a subscription",
    );
  }
  const hasUpdate =
    (topicNames ?? topicPattern ?? assignor ?? rackId ?? rebalanceTimeoutMs) !== undefined ||
    stored?.sessionTimeoutMs !== sessionTimeoutMs;
  if (memberEpoch < joinEpoch || !hasUpdate || (!isJoin && stored === undefined)) return undefined;
  const before = isJoin ? undefined : stored;
  return {
    topicNames: topicNames ?? before?.topicNames ?? [],
    topicPattern: (topicPattern ?? before?.topicPattern) || undefined,
    assignor: (assignor as AssignorName | undefined) ?? before?.assignor,
    instanceId: request.instanceId ?? before?.instanceId,
    rackId: (rackId ?? before?.rackId) || undefined,
    clientId: storableClientId(request.clientId),
    clientHost: request.clientHost,
    rebalanceTimeoutMs: rebalanceTimeoutMs ?? before!.rebalanceTimeoutMs,
    sessionTimeoutMs,
    // Kafka clients expect their membership to outlast a connection.
    disconnectTimeoutMs: sessionTimeoutMs,
  };
}
