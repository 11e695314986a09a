// ShareGroupHeartbeat. Any broker serves it, and every member is assigned all partitions of its
// topics. Clients send their subscription only when it changes, so the connection remembers it. The
// member epoch fences nothing: it continues from the client's, and rises with each new assignment.

import { ClusterError } from "@varve/model";
import type { ConnectionAddresses, Handler, RequestContext } from "../../handler.ts";
import { shareSubscriptionLengthMax } from "../../limits.ts";
import { ShareGroupHeartbeat } from "../../schemas/index.ts";
import type { Request, Response } from "../../wire/schema.ts";
import { errorOf } from "../groups/errors.ts";
import { clientOf } from "../groups/fields.ts";
import { attempt } from "../values.ts";
import { memberOf } from "./member.ts";

interface Subscription {
  readonly groupId: string;
  readonly memberId: string;
  readonly topicNames: readonly string[];
  /** Identifies the assignment that was last sent. */
  readonly assignmentKey: string;
}

const leavingEpoch = -1;
const epochMax = 2 ** 31 - 1;
const replacements = {
  INVALID_GROUP_ID: "INVALID_REQUEST",
  INVALID_TOPIC_EXCEPTION: "INVALID_REQUEST",
  POLICY_VIOLATION: "GROUP_MAX_SIZE_REACHED",
} as const;
const subscriptions = new WeakMap<ConnectionAddresses, Subscription>();

export const shareGroupHeartbeat: Handler<typeof ShareGroupHeartbeat> = {
  schema: ShareGroupHeartbeat,
  async handle(request, context) {
    const outcome = await attempt(() => heartbeat(request, context));
    return outcome.kind === "ok" ? outcome.value : errorOf(outcome, replacements);
  },
};

async function heartbeat(
  request: Request<typeof ShareGroupHeartbeat>,
  context: RequestContext,
): Promise<Response<typeof ShareGroupHeartbeat>> {
  const { queues, connection, signal } = context;
  const { memberEpoch, subscribedTopicNames } = request;
  const { groupId, memberId } = memberOf(request, context);
  if (memberEpoch < leavingEpoch) throw new ClusterError("INVALID_REQUEST", `${memberEpoch} is not a member epoch`);
  if (memberEpoch === 0 && subscribedTopicNames === null)
    throw new ClusterError("INVALID_REQUEST", "a joining member must name its topics");
  if ((subscribedTopicNames?.join().length ?? 0) > shareSubscriptionLengthMax) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `the subscribed topic names exceed ${shareSubscriptionLengthMax} characters`,
    );
  }
  const isLeaving = memberEpoch === leavingEpoch;
  const last = subscriptions.get(connection);
  const known = memberEpoch > 0 && last?.groupId === groupId && last.memberId === memberId ? last : undefined;
  const topicNames = isLeaving ? [] : (subscribedTopicNames ?? known?.topicNames);
  if (topicNames === undefined)
    throw new ClusterError("UNKNOWN_MEMBER_ID", "this connection does not know the member's topics; join again");
  const { heartbeatIntervalMs, assignment } = await queues.queueHeartbeat(
    { groupId, memberId, topicNames, isLeaving, ...clientOf(context) },
    signal,
  );
  if (isLeaving) {
    subscriptions.delete(connection);
    return { memberId, memberEpoch };
  }
  const assignmentKey = assignment.map(({ topicId, partitions }) => `${topicId} ${partitions.length}`).join();
  subscriptions.set(connection, { groupId, memberId, topicNames, assignmentKey });
  const isChanged = assignmentKey !== known?.assignmentKey;
  return {
    memberId,
    heartbeatIntervalMs,
    memberEpoch: isChanged ? (memberEpoch % epochMax) + 1 : memberEpoch,
    // A client that repeats its subscription may have missed a response.
    assignment: isChanged || subscribedTopicNames !== null ? { topicPartitions: assignment } : null,
  };
}
