// Writes published messages to the queues whose subscriptions want them. Nothing is delivered in the
// background: if the cluster cannot write, the publish fails, and the client repeats it. A copy that fails
// by its subscriber's rights or limits is dead-lettered or dropped, and the publish succeeds.

import type { BusCaller, Row } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import type { Requester } from "../access/policies.ts";
import type { Call } from "../call.ts";
import { SqsError, sqsErrorOf } from "../errors.ts";
import { snsParallelDeliveriesMax } from "../limits.ts";
import { attributeBytes } from "../messages/message-attributes.ts";
import type { NewMessage } from "../messages/new-message.ts";
import { storeInQueue } from "../messages/store.ts";
import type { Queue } from "../queues/definition.ts";
import { isFifoName, nameOfArn } from "../queues/names.ts";
import { utf8 } from "../wire/bytes.ts";
import { deadLetterQueueOf } from "./attributes.ts";
import { compileFilterPolicy } from "./filter-policy.ts";
import { subscriptionsOf } from "./lookup.ts";
import { topicArnOf } from "./names.ts";
import { documentOf, envelopeOf, type Published } from "./notification.ts";
import type { Subscription, Topic } from "./topics.ts";
import type { Reason } from "./undelivered.ts";

type Copy = Omit<NewMessage, "delayMs">;

/** A copy that a queue did not take. */
interface Rejection {
  readonly copy: Copy;
  readonly reason: Reason;
  /** A broker's error, if there was one. */
  readonly detail?: string;
}

/** Resolves once every copy is stored or reported. @throws {SqsError | ClusterError}; some may then be stored. */
export async function fanOut(call: Call, topic: Topic, messages: readonly Published[]): Promise<void> {
  if (messages.length === 0) return;
  const pending = await subscriptionsOf(call, topic);
  const wantedBy = selector(call, messages);
  const work = async () => {
    for (let row = pending.pop(); row !== undefined; row = pending.pop())
      await deliver(call, topic, row, await wantedBy(row.value));
  };
  // All workers end before the response, so that a repeat cannot overtake one.
  const results = await Promise.allSettled(pending.slice(0, snsParallelDeliveriesMax).map(work));
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

/** Parses each message at most once for each scope of filters. */
function selector(
  { node }: Call,
  messages: readonly Published[],
): (subscription: Subscription) => Promise<Published[]> {
  const slicer = new TimeSlicer(node.ports.clock);
  const byScope = new Map<boolean, readonly (object | undefined)[]>();
  return async ({ attributes }) => {
    while (slicer.shouldYield) await slicer.yieldNow();
    const matches = compileFilterPolicy(attributes);
    if (matches === undefined) return [...messages];
    const isBody = attributes.FilterPolicyScope === "MessageBody";
    const documents = byScope.get(isBody) ?? messages.map((message) => documentOf(message, isBody));
    byScope.set(isBody, documents);
    return messages.filter((_, at) => documents[at] !== undefined && matches(documents[at]));
  };
}

async function deliver(call: Call, topic: Topic, row: Row<Subscription>, messages: readonly Published[]) {
  if (messages.length === 0) return;
  const { node, caller } = call;
  const { endpoint, attributes, owner } = row.value;
  // The subscriber's ACLs permit the copies, and the publisher's quota pays for them.
  const { principal, quotasOf } = caller.session;
  // Those ACLs outlast the user, so that replacing a login loses no message.
  const permissions = node.permissionsOf({ ...owner, userId: undefined });
  const name = nameOfArn(endpoint, "Endpoint");
  const report = (outcome: "dropped" | "dead-lettered", { reason, detail }: Omit<Rejection, "copy">) =>
    node.sns().reportUndelivered({ log: topic.topic, subscription: row.key, endpoint, reason, detail, outcome });
  if (!permissions.allows("read", { type: "topic", name: topic.topic })) {
    // The dead-letter queue is the subscriber's too, so it must not get the messages either.
    for (const _message of messages) report("dropped", { reason: "unreadable" });
    return;
  }
  const sender: BusCaller = { ...caller, session: { principal, quotasOf, permissions } };
  const copies = messages.map((message) =>
    attributes.RawMessageDelivery === "true"
      ? copyOf(message, message.body, message.attributes)
      : copyOf(message, utf8(envelopeOf(call, topic, row.key, message)), []),
  );
  const deadLetterQueue = deadLetterQueueOf(attributes);
  const requester = { user: owner.user, sourceArn: topicArnOf(call.region, topic.name), isSecure: true };
  const sendTo = (queue: string, some: readonly Copy[]) => send({ ...call, caller: sender }, requester, queue, some);
  const rejections = await sendTo(name, copies);
  if (rejections.length === 0) return;
  const letters = rejections.map(({ copy }) => copy);
  const dropped = deadLetterQueue === undefined ? rejections : await sendTo(deadLetterQueue, letters);
  for (const rejection of rejections)
    report(dropped.some(({ copy }) => copy === rejection.copy) ? "dropped" : "dead-lettered", rejection);
}

function copyOf(
  { trace, groupId, deduplicationId }: Published,
  body: Uint8Array,
  attributes: Copy["attributes"],
): Copy {
  return { body, attributes, trace, groupId, deduplicationId, sizeBytes: body.length + attributeBytes(attributes) };
}

/** @returns the copies that a repeat would not deliver either, in order. */
async function send(call: Call, requester: Requester, name: string, copies: readonly Copy[]): Promise<Rejection[]> {
  const { node, signal } = call;
  // This node's cached queue may be outdated, so only the current one may reject a copy.
  for (const lookup of ["cached", "get"] as const) {
    const queue = await node.queues[lookup](name, signal);
    const reasons = copies.map((copy) => reasonAgainst(call, requester, queue, copy));
    const accepted = copies.filter((_, at) => reasons[at] === undefined);
    if (lookup === "cached" && accepted.length < copies.length) continue;
    const errors = queue === undefined || accepted.length === 0 ? [] : await write(call, queue, accepted);
    if (errors.some((error) => error?.type === "QueueDoesNotExist")) continue;
    return copies.flatMap((copy, at): Rejection[] => {
      const [reason, error] = [reasons[at], errors[accepted.indexOf(copy)]];
      if (reason !== undefined) return [{ copy, reason }];
      if (error === undefined) return [];
      if (isSubscribersFault(error)) return [{ copy, reason: "rejected", detail: error.message }];
      throw new SqsError(error.type, `the subscribed queue ${name} did not take the message: ${error.message}`);
    });
  }
  throw new SqsError("ServiceUnavailable", `the subscribed queue ${name} is being deleted`);
}

function reasonAgainst(
  { node, caller }: Call,
  requester: Requester,
  queue: Queue | undefined,
  copy: Copy,
): Reason | undefined {
  if (queue === undefined || !node.queues.hasTopic(queue)) return "deleted";
  if (!node.queues.allows(caller, "write", queue)) return "unwritable";
  if (node.policies.denies(requester, "sqs:SendMessage", queue)) return "policy";
  return copy.sizeBytes > Number(queue.attributes.attributes.MaximumMessageSize) ? "too-large" : undefined;
}

/** @returns each copy's error, or undefined if it is stored. */
async function write(call: Call, queue: Queue, copies: readonly Copy[]): Promise<(SqsError | undefined)[]> {
  const messages = copies.map((copy) => messageFor(queue, copy));
  const results = await storeInQueue(call, queue, messages).catch((thrown) => copies.map(() => sqsErrorOf(thrown)));
  return results.map((result) => (result instanceof SqsError ? result : undefined));
}

/** Whether the queue's ACLs, settings or backlog caused the error, and not the cluster or the publisher's quota. */
function isSubscribersFault({ type, cause }: SqsError): boolean {
  if (cause instanceof ClusterError) return cause.code === "INVALID_TIMESTAMP";
  return type === "InvalidParameterValue" || type === "OverLimit" || type === "AccessDenied";
}

function messageFor({ name, attributes: { attributes } }: Queue, copy: Copy): NewMessage {
  const delayMs = Number(attributes.DelaySeconds) * 1_000;
  // As in SNS, a standard queue gets neither id of a FIFO topic's message.
  const losesIds = !isFifoName(name) && copy.deduplicationId !== undefined;
  return { ...copy, delayMs, ...(losesIds && { groupId: undefined, deduplicationId: undefined }) };
}
