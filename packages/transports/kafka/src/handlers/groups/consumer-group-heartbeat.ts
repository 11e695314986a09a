// ConsumerGroupHeartbeat: joins, stays in and leaves a group of the consumer protocol (KIP-848).

import type { Handler } from "../../handler.ts";
import { ConsumerGroupHeartbeat } from "../../schemas/index.ts";
import { attempt, errorNumber } from "../values.ts";
import { errorOf } from "./errors.ts";
import { clientOf } from "./fields.ts";

const replacements = {
  // Kafka's code for a group of another type.
  INCONSISTENT_GROUP_PROTOCOL: "GROUP_ID_NOT_FOUND",
  INVALID_GROUP_ID: "INVALID_REQUEST",
  INVALID_TOPIC_EXCEPTION: "INVALID_REQUEST",
  MESSAGE_TOO_LARGE: "GROUP_MAX_SIZE_REACHED",
  POLICY_VIOLATION: "GROUP_MAX_SIZE_REACHED",
} as const;

export const consumerGroupHeartbeat: Handler<typeof ConsumerGroupHeartbeat> = {
  schema: ConsumerGroupHeartbeat,
  async handle(request, context) {
    const { groupId, memberId, memberEpoch, rebalanceTimeoutMs } = request;
    // From version 1 on, the client chooses its id (KIP-1082).
    if (memberId === "" && (context.version >= 1 || memberEpoch !== 0))
      return { errorCode: errorNumber("INVALID_REQUEST"), errorMessage: "the member id is empty" };
    const heartbeat = {
      groupId,
      memberId,
      memberEpoch,
      ...clientOf(context),
      instanceId: request.instanceId ?? undefined,
      rackId: request.rackId ?? undefined,
      rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? undefined : rebalanceTimeoutMs,
      topicNames: request.subscribedTopicNames ?? undefined,
      topicPattern: request.subscribedTopicRegex ?? undefined,
      assignor: request.serverAssignor ?? undefined,
      owned: request.topicPartitions ?? undefined,
    };
    const outcome = await attempt(() => context.groups.consumerHeartbeat(heartbeat, context.signal));
    if (outcome.kind === "failed") return errorOf(outcome, replacements);
    const { assignment } = outcome.value;
    return { ...outcome.value, assignment: assignment && { topicPartitions: assignment } };
  },
};
