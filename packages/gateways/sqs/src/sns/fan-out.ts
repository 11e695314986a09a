// Writes published messages to the queues whose subscriptions want them. Nothing is delivered in the
// background: if a write fails, so does the publish, and the client repeats it.

import type { BusCaller, Row } from "@varve/gateway";
import { TimeSlicer } from "@varve/runtime";
import type { Call } from "../call.ts";
import { invalidValue, SqsError, sqsErrorOf } from "../errors.ts";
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
import { documentOf, envelopeOf, type Published } from "./notification.ts";
import type { Subscription, Topic } from "./topics.ts";

type Copy = Omit<NewMessage, "delayMs">;

interface Undelivered {
  readonly reason: "deleted" | "denied" | "too-large";
  readonly copies: readonly Copy[];
}

const notTakenBy = (name: string) => `the subscribed queue ${name} did not take the message`;

/** Resolves once every queue has its messages. @throws {SqsError | ClusterError}; other queues may then have them. */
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
  if (!permissions.allows("read", { type: "topic", name: topic.topic }))
    throw errorOf(name, { reason: "denied", copies: [] });
  const sender: BusCaller = { ...caller, session: { principal, quotasOf, permissions } };
  const copies = messages.map((message) =>
    attributes.RawMessageDelivery === "true"
      ? copyOf(message, message.body, message.attributes)
      : copyOf(message, utf8(envelopeOf(call, topic, row.key, message)), []),
  );
  const deadLetterQueue = deadLetterQueueOf(attributes);
  const first = await send({ ...call, caller: sender }, name, copies);
  const rest =
    first && deadLetterQueue !== undefined
      ? await send({ ...call, caller: sender }, deadLetterQueue, first.copies)
      : first;
  if (first === undefined || rest === undefined) return;
  if (first.reason !== "deleted") throw errorOf(name, first);
  if (rest.reason !== "deleted") throw errorOf(deadLetterQueue!, rest);
  node.sns().reportSkipped(row, messages.length);
}

/** SDKs do not repeat this error, so the other queues get no duplicates by themselves. */
function errorOf(name: string, { reason, copies: [copy] }: Undelivered): SqsError {
  const remedy = "subscribe again as a user who may read the topic and write to the queue, or unsubscribe";
  if (reason === "denied") return invalidValue(`${notTakenBy(name)}: its subscription's owner lacks an ACL; ${remedy}`);
  const size = `${copy!.sizeBytes} bytes, with its envelope unless delivery is raw`;
  return invalidValue(`${notTakenBy(name)}: it has ${size}; raise the queue's MaximumMessageSize`);
}

function copyOf(
  { trace, groupId, deduplicationId }: Published,
  body: Uint8Array,
  attributes: Copy["attributes"],
): Copy {
  return { body, attributes, trace, groupId, deduplicationId, sizeBytes: body.length + attributeBytes(attributes) };
}

/** @returns the copies that a repeat would not deliver either, if any. */
async function send(call: Call, name: string, copies: readonly Copy[]): Promise<Undelivered | undefined> {
  const { node, caller, signal } = call;
  // This node's copy may be of a deleted queue that has a successor.
  for (const lookup of ["cached", "get"] as const) {
    const queue = await node.queues[lookup](name, signal);
    if (queue === undefined || !node.queues.hasTopic(queue)) return { reason: "deleted", copies };
    if (!caller.session.permissions.allows("write", { type: "topic", name: queue.topic }))
      return { reason: "denied", copies };
    const fits = ({ sizeBytes }: Copy) => sizeBytes <= Number(queue.attributes.attributes.MaximumMessageSize);
    try {
      const results = await storeInQueue(
        call,
        queue,
        copies.filter(fits).map((copy) => messageFor(queue, copy)),
      );
      for (const result of results) if (result instanceof SqsError) throw result;
      return copies.every(fits) ? undefined : { reason: "too-large", copies: copies.filter((copy) => !fits(copy)) };
    } catch (thrown) {
      const error = sqsErrorOf(thrown);
      if (error.type === "QueueDoesNotExist") continue;
      // A full queue is no limit of the topic, and a repeat may succeed.
      const type = error.type === "OverLimit" ? "ServiceUnavailable" : error.type;
      throw new SqsError(type, `${notTakenBy(name)}: ${error.message}`);
    }
  }
  throw new SqsError("ServiceUnavailable", `the subscribed queue ${name} is being deleted`);
}

function messageFor({ name, attributes: { attributes } }: Queue, copy: Copy): NewMessage {
  const delayMs = Number(attributes.DelaySeconds) * 1_000;
  // As in SNS, a standard queue gets neither id of a FIFO topic's message.
  const losesIds = !isFifoName(name) && copy.deduplicationId !== undefined;
  return { ...copy, delayMs, ...(losesIds && { groupId: undefined, deduplicationId: undefined }) };
}
