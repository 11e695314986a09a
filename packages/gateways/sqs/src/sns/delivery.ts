// Writes copies of published messages to one subscription's queue. A copy that the subscriber's rights or
// limits reject is dead-lettered or dropped.

import type { Row } from "@varve/gateway";
import { ClusterError, encodeUtf8 } from "@varve/model";
import { type RateQuota, unlimited } from "@varve/security";
import type { Requester } from "../access/policies.ts";
import type { Call, SqsNode } from "../call.ts";
import { SqsError, sqsErrorOf } from "../errors.ts";
import { attributeBytes } from "../messages/message-attributes.ts";
import type { NewMessage } from "../messages/new-message.ts";
import { storeInQueue, type Writer } from "../messages/store.ts";
import type { Queue } from "../queues/definition.ts";
import { isFifoName, nameOfArn } from "../queues/names.ts";
import { uuidOf } from "../wire/bytes.ts";
import { deadLetterQueueOf } from "./attributes.ts";
import { topicArnOf } from "./names.ts";
import { envelopeOf, type Published } from "./notification.ts";
import type { Subscription, Topic } from "./topics.ts";
import type { Reason, Undelivered } from "./undelivered.ts";

type Copy = Omit<NewMessage, "delayMs">;

/** A copy of an SNS message that a subscribed queue has rejected. */
interface Rejection {
  readonly copy: Copy;
  readonly reason: Reason;
  /** A broker's error, if there was one. */
  readonly detail?: string;
}

/** The context for writing SNS messages to one subscription's queue. */
export interface Delivery {
  readonly node: SqsNode;
  readonly topic: Topic;
  readonly subscription: Row<Subscription>;
  readonly signal: AbortSignal;
  /**
   * The session whose publish is in progress. Undefined for a later retry of messages that could not be delivered
   * at once.
   */
  readonly publisher: Call["caller"]["session"] | undefined;
  /**
   * Why the messages can wait no longer for the subscribed queue, if so. They then go straight to the dead-letter
   * queue.
   */
  readonly abandonedFor?: Reason;
}

interface Sender extends Writer {
  readonly requester: Requester;
  readonly hasWaited: boolean;
  /**
   * Whether a queue with the subscribed name must not get these messages, because it may have been created after
   * they were published, and their subscription has ended.
   */
  isUnrelated(queue: Queue): Promise<boolean>;
}

/** The difference between two nodes' clocks that a comparison of their times allows for. */
const clockSkewMs = 60_000;

/**
 * Writes copies of SNS messages to a subscribed queue, and resolves once each is stored or reported as
 * undeliverable. Safe to repeat, also on several nodes at once. It can take as long as the queue is
 * unavailable.
 * @throws {SqsError | ClusterError} if a write fails.
 */
export async function deliver(delivery: Delivery, messages: readonly Published[]): Promise<void> {
  if (messages.length === 0) return;
  const { node, topic, subscription, signal, publisher, abandonedFor } = delivery;
  const { endpoint, attributes, owner } = subscription.value;
  // The subscriber's ACLs outlast the user, so that replacing a login loses no message.
  const permissions = node.permissionsOf({ ...owner, userId: undefined });
  if (!permissions.allows("read", { type: "topic", name: topic.topic })) {
    // The dead-letter queue is the subscriber's too, so it must not get the messages either.
    for (const _message of messages) report(delivery, "dropped", { reason: "unreadable" });
    return;
  }
  const quotas = { produceQuota: quotaOf(delivery), fetchQuota: unlimited };
  const session = { principal: owner, permissions, quotasOf: () => quotas };
  const requester = { user: owner.user, sourceArn: topicArnOf(messages[0]!.region, topic.name), isSecure: true };
  const caller = { protocol: "sqs", clientId: "", session } as const;
  const isUnrelated = async ({ createdAtMs }: Queue) =>
    createdAtMs > messages[0]!.publishedMs - clockSkewMs &&
    (await node.sns().subscriptions.get(subscription.key, signal)) === undefined;
  const sender = {
    isUnrelated,
    node,
    caller,
    signal,
    requester,
    waitsForOutcome: abandonedFor === undefined,
    hasWaited: publisher === undefined,
  };
  const copies = messages.map((message) => copyOf(delivery, message));
  const rejections =
    abandonedFor === undefined
      ? await send(sender, nameOfArn(endpoint, "Endpoint"), copies)
      : copies.map((copy) => ({ copy, reason: abandonedFor }));
  if (rejections.length === 0) return;
  const deadLetterQueue = deadLetterQueueOf(attributes);
  const letters = rejections.map(({ copy }) => copy);
  const dropped = deadLetterQueue === undefined ? rejections : await send(sender, deadLetterQueue, letters);
  // A copy that is too large must not hold back those behind it. Any other rejection concerns the whole queue.
  if (abandonedFor !== undefined && dropped.some(({ reason }) => reason !== "too-large"))
    throw new SqsError("ServiceUnavailable", `the dead-letter queue ${deadLetterQueue} has rejected copies`);
  for (const rejection of rejections)
    report(delivery, dropped.some(({ copy }) => copy === rejection.copy) ? "dropped" : "dead-lettered", rejection);
}

/** Reports an SNS message that the subscribed queue will never get. */
export function report(
  { node, topic, subscription: { key, value } }: Delivery,
  outcome: Undelivered["outcome"],
  { reason, detail }: { readonly reason: Reason; readonly detail?: string },
): void {
  node
    .sns()
    .reportUndelivered({ log: topic.topic, subscription: key, endpoint: value.endpoint, reason, detail, outcome });
}

/**
 * Returns the quota to which the messages written to a subscription's queue are charged. If the publisher owns the
 * subscription, they delay its next publish. Other messages count against no quota: the publisher's would let a
 * subscriber slow it down, and the subscriber's would leave confirmed messages waiting until they expire.
 */
function quotaOf({ subscription, publisher }: Delivery): RateQuota {
  if (publisher?.principal.user !== subscription.value.owner.user) return unlimited;
  const quota = publisher.quotasOf("").produceQuota;
  return { bytesPerSecond: quota.bytesPerSecond, delayMs: () => 0, charge: (bytes) => quota.charge(bytes) };
}

function copyOf({ node, topic, publisher, subscription: { key, value } }: Delivery, message: Published): Copy {
  const { messageId, sender, trace, groupId, deduplicationId } = message;
  const isRaw = value.attributes.RawMessageDelivery === "true";
  const body = isRaw ? message.body : encodeUtf8(envelopeOf(topic, key, message));
  const attributes = isRaw ? message.attributes : [];
  const fixedId = uuidOf(node.ports.hashing.hash("sha256", encodeUtf8(`${key} ${messageId}`)));
  const sizeBytes = body.length + attributeBytes(attributes);
  const sentAtMs = publisher === undefined ? message.publishedMs : undefined;
  return { fixedId, sentAtMs, sender, body, attributes, trace, groupId, deduplicationId, sizeBytes };
}

/**
 * Sends copies of SNS messages to the queue with this name.
 * @returns those that were rejected for good, in order.
 */
async function send(sender: Sender, name: string, copies: readonly Copy[]): Promise<Rejection[]> {
  const { node, signal } = sender;
  // This node's cached queue may be outdated, so only the current one may reject a copy.
  for (const lookup of ["cached", "get"] as const) {
    const queue = await node.queues[lookup](name, signal);
    // A late copy must not reach a namesake that was never subscribed.
    if (queue !== undefined && (await sender.isUnrelated(queue))) return [];
    const reasons = copies.map((copy) => reasonAgainst(sender, queue, copy));
    const accepted = copies.filter((_, at) => reasons[at] === undefined);
    if (lookup === "cached" && accepted.length < copies.length) continue;
    const errors = queue === undefined || accepted.length === 0 ? [] : await write(sender, queue, accepted);
    if (errors.some((error) => error?.type === "QueueDoesNotExist")) continue;
    return copies.flatMap((copy, at): Rejection[] => {
      const [reason, error] = [reasons[at], errors[accepted.indexOf(copy)]];
      if (reason !== undefined) return [{ copy, reason }];
      if (error === undefined) return [];
      if (isSubscribersFault(sender, error)) return [{ copy, reason: "rejected", detail: error.message }];
      throw new SqsError(error.type, `the subscribed queue ${name} did not take the message: ${error.message}`);
    });
  }
  throw new SqsError("ServiceUnavailable", `the subscribed queue ${name} is being deleted`);
}

function reasonAgainst({ node, caller, requester }: Sender, queue: Queue | undefined, copy: Copy): Reason | undefined {
  if (queue === undefined || !node.queues.hasTopic(queue)) return "deleted";
  if (!node.queues.allows(caller, "write", queue)) return "unwritable";
  if (node.policies.denies(requester, "sqs:SendMessage", queue)) return "policy";
  return copy.sizeBytes > Number(queue.attributes.attributes.MaximumMessageSize) ? "too-large" : undefined;
}

/**
 * Writes copies to a queue.
 * @returns each copy's error, or undefined if it is stored.
 */
async function write(sender: Sender, queue: Queue, copies: readonly Copy[]): Promise<(SqsError | undefined)[]> {
  const messages = copies.map((copy) => messageFor(queue, copy));
  const results = await storeInQueue(sender, queue, messages).catch((thrown) => copies.map(() => sqsErrorOf(thrown)));
  return results.map((result) => (result instanceof SqsError ? result : undefined));
}

/** Whether the queue's ACLs, settings or backlog caused the error, and not the cluster. */
function isSubscribersFault({ hasWaited }: Sender, { type, cause }: SqsError): boolean {
  if (cause instanceof ClusterError) return cause.code === "INVALID_TIMESTAMP";
  // A queue that is still being restored or promoted gives the same error as a full one.
  if (type === "OverLimit") return !hasWaited;
  return type === "InvalidParameterValue" || type === "AccessDenied";
}

function messageFor({ name, attributes: { attributes } }: Queue, copy: Copy): NewMessage {
  const delayMs = Number(attributes.DelaySeconds) * 1_000;
  // As in SNS, a standard queue gets neither id of a FIFO topic's message.
  const losesIds = !isFifoName(name) && copy.deduplicationId !== undefined;
  return { ...copy, delayMs, ...(losesIds && { groupId: undefined, deduplicationId: undefined }) };
}
