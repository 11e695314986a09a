// Recognizes the queues that belong to a protocol gateway, and rejects the changes that would bypass it.

import { listedDeclarationsMax } from "@varve/api";
import { amqpCommonTopics, ClusterError, deletedQueueOwnerPrefix, temporaryQueueOwner } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import { AmqpAdmin } from "../../log/admin/amqp-admin.ts";
import type { QueueState } from "./describe.ts";

/** A protocol gateway that serves a queue to its own clients. "amqp" includes STOMP, which shares its queues. */
export type QueueGateway = "sqs" | "pubsub" | "pulsar" | "amqp" | "mqtt" | "zeromq";

/**
 * By protocol, the error text for an attempt to delete that protocol's queue through Varve's admin
 * API. The text says what would go wrong, and which call to use instead.
 */
const deletionAdvice: { readonly [Name in QueueGateway]?: string } = {
  // Pulsar is absent: it has no admin API, so deleting the group is how an operator drops a
  // subscription.
  sqs: "is an SQS queue, which would deliver its deleted messages again; call DeleteQueue",
  pubsub:
    "belongs to Pub/Sub, whose subscriber would silently miss messages; call DeleteSubscription or DeleteSnapshot",
};

/** Tells from a queue's id and settings which protocol gateway it belongs to. Undefined for an ordinary queue. */
export function gatewayOf({ groupId, config }: Pick<QueueState, "groupId" | "config">): QueueGateway | undefined {
  const owner = config["share.owner"] ?? "";
  const named = /^(sqs|pubsub|pulsar):/.exec(owner)?.[1];
  if (named !== undefined) return named as QueueGateway;
  // The stored queue of a shared subscription may have no owner.
  const isShared = /^mqtt\.[\w-]+\.[\w-]{11}$/.test(groupId) && config["share.retention.strict"] === "true";
  if (owner === temporaryQueueOwner || isShared) return "mqtt";
  if (/^zeromq(\.requests|\.[\w-]+\.(jobs|requests))?$/.test(groupId)) return "zeromq";
  const isRelay = groupId === amqpCommonTopics.deadLetters || groupId === amqpCommonTopics.waitingLetters;
  const isAmqp = isRelay || (owner !== "" && !owner.startsWith(deletedQueueOwnerPrefix));
  return isAmqp ? "amqp" : undefined;
}

/**
 * Maps each queue's group id to the protocol gateway that uses it, if any. Unlike `gatewayOf`, this also
 * finds queues that an SDK worker created and an AMQP client declared later.
 */
export async function gatewaysUsing(
  context: ClientContext,
  queues: readonly QueueState[],
  signal: AbortSignal | undefined,
): Promise<ReadonlyMap<string, QueueGateway | undefined>> {
  const gateways = new Map(queues.map((queue) => [queue.groupId, gatewayOf(queue)]));
  const mayBeDeclared = (queue: QueueState) => queue.partitions.some(({ topic }) => isAmqpTopic(topic, queue.groupId));
  if (!queues.some((queue) => gatewayOf(queue) === undefined && mayBeDeclared(queue))) return gateways;

  const query = { kind: "queue", limit: listedDeclarationsMax, signal } as const;
  for (let after: string | undefined = ""; after !== undefined;) {
    const page = await new AmqpAdmin(context).list({ ...query, after });
    for (const { groupId } of page.queues) if (groupId !== undefined) gateways.set(groupId, "amqp");
    after = page.next || undefined;
  }

  return gateways;
}

/**
 * Whether a group's dead letters from the topic `source` are AMQP messages that the AMQP gateway
 * forwards itself. The SDK must neither list nor requeue those.
 */
export function isRelayed(groupId: string, deadLetterTopic: string, source: string | undefined): boolean {
  return deadLetterTopic === amqpCommonTopics.deadLetters && isAmqpTopic(source, groupId);
}

/** Whether `topic` is named like a topic in which the AMQP gateway stores the messages of the queue `groupId`. */
function isAmqpTopic(topic: string | undefined, groupId: string): boolean {
  return topic === groupId || topic === amqpCommonTopics.temporary;
}

/**
 * Rejects the deletion of a queue of SQS or Pub/Sub, whose gateway would keep serving it without knowing
 * which messages are done.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function requireDeletable(groupId: string, config: Readonly<Record<string, string>>): void {
  const gateway = gatewayOf({ groupId, config });
  const advice = gateway && deletionAdvice[gateway];
  if (advice === undefined) return;
  throw new ClusterError("INVALID_REQUEST", `${groupId} ${advice}, purge it, or use force (--force)`);
}

export function sqsLettersError(groupId: string, deadLetterTopic: string): ClusterError {
  const problem = `the dead letters of ${groupId} are messages of the SQS queue with the topic ${deadLetterTopic}`;
  return new ClusterError("INVALID_REQUEST", `${problem}; call StartMessageMoveTask or PurgeQueue on that queue`);
}
