// Subscribes SQS queues to SNS topics, and lists, changes and ends those subscriptions.

import { entryNameOf, homeTopicOf, type NamedAccess, type Row } from "@varve/gateway";
import { encodeUtf8 } from "@varve/model";
import { stateLimits } from "@varve/runtime";
import { nameOfToken, tokenOfName } from "../actions/lists.ts";
import type { Action, Call } from "../call.ts";
import { invalidValue, quoted, SqsError } from "../errors.ts";
import { snsPageSize, snsSubscriptionsMax } from "../limits.ts";
import { findQueue } from "../queues/lookup.ts";
import { accountId, isFifoName, nameOfArn, userArnOf } from "../queues/names.ts";
import { uuidOf } from "../wire/bytes.ts";
import type { Output } from "../wire/codec.ts";
import {
  checkSubscription,
  deadLetterQueueOf,
  defaultSubscriptionAttributes,
  differs,
  mergeAttributes,
  parseSubscriptionAttributes,
} from "./attributes.ts";
import { findTopic, requireTopic, subscriptionRows, subscriptionsOf } from "./lookup.ts";
import { isSubscriptionKey, subscriptionKeyOfArn, topicArnOf, topicNameOfKey } from "./names.ts";
import type { Attributes, Subscription, Topic } from "./topics.ts";

const noSuchSubscription = (): SqsError => new SqsError("NotFound", "the subscription does not exist");

const subscribe: Action = async (call) => {
  const { node, input, signal } = call;
  const protocol = input.requiredText("Protocol");
  if (protocol !== "sqs") throw invalidValue(`Varve delivers only with the protocol sqs, not ${quoted(protocol)}`);
  const endpoint = input.requiredText("Endpoint");
  const queue = nameOfArn(endpoint, "Endpoint");
  const given = parseSubscriptionAttributes(input.textMap("Attributes"));
  // A queue needs no confirmation, so the ARN is returned either way.
  input.text("ReturnSubscriptionArn");
  const topic = await requireTopic(call, "read");
  if (isFifoName(queue) && !isFifoName(topic.name)) throw invalidValue("only a FIFO topic can feed a FIFO queue");
  // The key follows from the queue, so that concurrent calls make one subscription.
  const key = `${topic.name}:${uuidOf(node.ports.hashing.hash("sha256", encodeUtf8(`${topic.id} ${queue}`)))}`;
  const attributes = mergeAttributes(defaultSubscriptionAttributes, given);
  const subscription = await ownedByCaller(call, { topicEntryId: topic.id, endpoint, attributes });
  for (let isDone = false; !isDone;) {
    const rows = await subscriptionsOf(call, topic);
    const existing = rows.find((row) => row.key === key);
    if (existing === undefined && rows.length >= snsSubscriptionsMax)
      throw new SqsError(
        "SubscriptionLimitExceeded",
        `a topic may have ${snsSubscriptionsMax} subscriptions; ${stateLimits["sns-subscriptions"].remedy}`,
      );
    if (existing !== undefined && differs(withScope(existing.value.attributes), given))
      throw invalidValue("the queue is subscribed already, with different attributes");
    // A repeat makes its caller the owner, which is how a successor takes over.
    const next = { ...(existing?.value ?? subscription), owner: subscription.owner };
    isDone =
      JSON.stringify(next) === JSON.stringify(existing?.value) || (await save(call, "subscribe", key, next, existing));
    signal.throwIfAborted();
  }
  return { SubscriptionArn: topicArnOf(call.region, key) };
};

/** Handles Unsubscribe. As in SNS, a missing subscription is not an error. */
const unsubscribe: Action = async (call) => {
  const topic = await findTopic(call, topicNameOfKey(subscriptionKeyOf(call)), "describe");
  // A subscription adds a write to every publish, so the topic's administrator may end it without access to its queue.
  const isAdministrator = topic !== undefined && call.node.sns().topics.allows(call.caller, "alter", topic);
  const row = await findSubscription(call, isAdministrator ? "alter" : "read");
  if (row === undefined) return undefined;
  if (!isAdministrator) await requireQueueAccess(call, nameOfArn(row.value.endpoint, "Endpoint"));
  await call.node.sns().subscriptions.delete(row.key, undefined, call.signal);
  audit(call, "unsubscribe", row.key, row.value);
  return undefined;
};

const getSubscriptionAttributes: Action = async (call) => {
  const row = await findSubscription(call, "describe");
  if (row === undefined) throw noSuchSubscription();
  const { FilterPolicyScope, ...attributes } = withScope(row.value.attributes);
  const Attributes = {
    ...summaryOf(call, row),
    ...attributes,
    FilterPolicyScope: attributes.FilterPolicy && FilterPolicyScope,
    SubscriptionPrincipal: userArnOf(row.value.owner.user),
    PendingConfirmation: false,
    ConfirmationWasAuthenticated: true,
  };
  return { Attributes };
};

const setSubscriptionAttributes: Action = async (call) => {
  const { input } = call;
  const given = new Map([[input.requiredText("AttributeName"), input.text("AttributeValue") ?? ""]]);
  const changes = parseSubscriptionAttributes(given);
  for (;;) {
    const row = await findSubscription(call, "read");
    if (row === undefined) throw noSuchSubscription();
    const next = await ownedByCaller(call, {
      ...row.value,
      attributes: mergeAttributes(row.value.attributes, changes),
    });
    if (await save(call, "alter-subscription", row.key, next, row)) return undefined;
  }
};

export const subscriptionActions: Readonly<Record<string, Action>> = {
  GetSubscriptionAttributes: getSubscriptionAttributes,
  ListSubscriptions: (call) => list(call, undefined),
  ListSubscriptionsByTopic: async (call) => list(call, (await requireTopic(call, "describe")).name),
  SetSubscriptionAttributes: setSubscriptionAttributes,
  Subscribe: subscribe,
  Unsubscribe: unsubscribe,
};

const withScope = (attributes: Attributes): Attributes => ({ FilterPolicyScope: "MessageAttributes", ...attributes });

const subscriptionKeyOf = ({ input }: Call): string => subscriptionKeyOfArn(input.requiredText("SubscriptionArn"));

async function findSubscription(call: Call, access: NamedAccess): Promise<Row<Subscription> | undefined> {
  const key = subscriptionKeyOf(call);
  const topic = await findTopic(call, topicNameOfKey(key), access);
  const row = topic && (await call.node.sns().subscriptions.get(key, call.signal));
  return row?.value.topicEntryId === topic?.id ? row : undefined;
}

/**
 * Validates a subscription, checks that the caller may send to its queues, and returns it with the caller as its
 * owner.
 */
async function ownedByCaller(call: Call, subscription: Omit<Subscription, "owner">): Promise<Subscription> {
  const queue = nameOfArn(subscription.endpoint, "Endpoint");
  checkSubscription(queue, subscription.attributes);
  for (const name of [queue, deadLetterQueueOf(subscription.attributes)])
    if (name !== undefined) await requireQueueAccess(call, name);
  const { user, mechanism, userId, host } = call.caller.session.principal;
  return { ...subscription, owner: { user, mechanism, userId, host, protocol: "sqs" } };
}

/** Requires that the caller may send to a queue. As in SNS, the queue need not exist yet. */
async function requireQueueAccess(call: Call, name: string): Promise<void> {
  if ((await findQueue(call, name, "write")) !== undefined) return;
  const home = homeTopicOf(entryNameOf("sqs", name, name));
  const denial = call.caller.session.permissions.check("write", { type: "topic", name: home });
  if (denial !== undefined) throw new SqsError("AccessDenied", denial.message);
}

/**
 * Stores a subscription.
 * @returns false after a conflict.
 */
async function save(call: Call, verb: string, key: string, next: Subscription, current: Row<Subscription> | undefined) {
  const saved = await call.node.sns().subscriptions.put(key, next, current?.version ?? 0, call.signal);
  if (saved !== undefined) audit(call, verb, key, next);
  return saved !== undefined;
}

function audit({ caller }: Call, verb: string, key: string, { endpoint }: Subscription): void {
  caller.session.permissions.auditChange(`sns-${verb}`, `${key}: ${endpoint}`, "ok");
}

/** Lists the subscriptions of the topics that the caller may describe. */
async function list(call: Call, topicName: string | undefined): Promise<Output> {
  const { node, caller, input, signal } = call;
  const rows: Row<Subscription>[] = [];
  let NextToken: string | undefined;
  let last: { readonly name: string; readonly topic: Topic | undefined } | undefined;
  for await (const row of subscriptionRows(call, topicName, nameOfToken(input.text("NextToken"), isSubscriptionKey))) {
    const name = topicNameOfKey(row.key);
    if (last?.name !== name) last = { name, topic: await node.sns().topics.cached(name, signal) };
    const { topic } = last;
    if (topic?.id !== row.value.topicEntryId) continue;
    if (!caller.session.permissions.allows("describe", { type: "topic", name: topic.topic })) continue;
    if (rows.length === snsPageSize) {
      NextToken = tokenOfName((rows.at(-1) as Row<Subscription>).key);
      break;
    }
    rows.push(row);
  }
  return { Subscriptions: rows.map((row) => summaryOf(call, row)), NextToken };
}

const summaryOf = ({ region }: Call, { key, value }: Row<Subscription>): Output => ({
  SubscriptionArn: topicArnOf(region, key),
  TopicArn: topicArnOf(region, topicNameOfKey(key)),
  Owner: accountId,
  Protocol: "sqs",
  Endpoint: value.endpoint,
});
