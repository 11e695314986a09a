// Passes the messages of a publish to the subscriptions that want them. Each copy is delivered or in the outbox
// before the response. Design: docs/formats/sqs.md.

import { failureOf } from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import type { Call } from "../call.ts";
import { type Delivery, deliver } from "./delivery.ts";
import { compileFilterPolicy } from "./filter-policy.ts";
import { inParallel } from "./in-parallel.ts";
import { subscriptionsOf } from "./lookup.ts";
import { documentOf, type Logged } from "./notification.ts";
import { type GroupHead, type Pending, pendingOf, waitedMs } from "./outbox.ts";
import { redeliver } from "./redelivery.ts";
import type { Subscription, Topic } from "./topics.ts";

/** The messages of one SNS publish that go to one subscription. */
interface Share {
  readonly delivery: Delivery;
  readonly messages: readonly Logged[];
  readonly pending: Pending;
}

const sharedBacklogMsMax = 60_000;

/**
 * Delivers a standard topic's messages to its subscriptions. Only the deliveries that do not finish in time are
 * stored for a later retry (in the outbox).
 */
export async function fanOut(call: Call, topic: Topic, logged: readonly Logged[]): Promise<void> {
  const { outbox, stalls } = call.node;
  const shares = await sharesOf(call, topic, logged);
  const attempt = stalls.forPublish();
  await inParallel(shares, async ({ delivery, messages, pending }) => {
    let delivered: Promise<void> | undefined;
    if (await attempt(pending.subscription, () => (delivered = deliver(delivery, messages)))) return;
    await outbox.add([pending], [], call.signal);
    // A late success saves the sweeper its write. `stalls` handles a failure.
    void delivered?.then(
      () => outbox.remove([pending], delivery.signal).catch(failureOf),
      () => {},
    );
  });
}

/**
 * Delivers a FIFO topic's messages. All pending deliveries are first stored in one write (to the outbox), so that
 * every queue gets the messages or none does.
 * @param heads the last publish of each of the messages' groups, as read before the messages got their sequence
 * numbers.
 */
export async function fanOutInOrder(
  call: Call,
  topic: Topic,
  logged: readonly Logged[],
  heads: readonly GroupHead[],
): Promise<void> {
  const { outbox, stalls } = call.node;
  const shares = await sharesOf(call, topic, logged);
  if (shares.length === 0) return;
  const nextHeads = heads.map((head) => ({
    ...head,
    claims: logged.flatMap(({ groupId, claim }) => (groupId === head.groupId && claim !== undefined ? [claim] : [])),
  }));
  await outbox.add(
    shares.map(({ pending }) => pending),
    nextHeads,
    call.signal,
  );
  const attempt = stalls.forPublish();
  await inParallel(shares, (share) => attempt(share.pending.subscription, () => deliverInOrder(share)));
}

async function deliverInOrder({ delivery, messages, pending }: Share): Promise<void> {
  const { node, signal } = delivery;
  const { items } = await node.outbox.backlogOf(pending, signal);
  const at = items.findIndex(({ key }) => key === pending.key);
  // The sweeper has delivered it already, or will after the long backlog before it.
  if (at < 0) return;
  // A queue skips a repeated write only for some minutes, so the sweeper alone writes an old backlog.
  if (waitedMs(items[0]!, node.ports.clock) > sharedBacklogMsMax) return;
  const groups = new Set(messages.map(({ groupId }) => groupId));
  const earlier = items.slice(0, at);
  if (earlier.some(({ originals }) => originals.some(({ groupId }) => groups.has(groupId))))
    await redeliver(delivery, earlier);
  await deliver(delivery, messages);
  await node.outbox.remove([pending], signal);
}

async function sharesOf(call: Call, topic: Topic, logged: readonly Logged[]): Promise<Share[]> {
  if (logged.length === 0) return [];
  const { node, caller } = call;
  const wantedBy = selector(call, logged);
  const shares: Share[] = [];
  for (const subscription of await subscriptionsOf(call, topic)) {
    const messages = await wantedBy(subscription.value);
    // A delivery can outlast the publisher's connection.
    const delivery = {
      node,
      topic,
      subscription,
      signal: node.client.signal,
      publisher: caller.session,
    };
    if (messages.length > 0) shares.push({ delivery, messages, pending: pendingOf(topic, subscription.key, messages) });
  }
  return shares;
}

/**
 * Returns a function that selects a subscription's messages by its filter. Each message is parsed at most once for
 * each scope of filters.
 */
function selector({ node }: Call, messages: readonly Logged[]): (subscription: Subscription) => Promise<Logged[]> {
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
