// The unary methods of google.pubsub.v1.Publisher and Subscriber, and the table of all services' methods.

import type { Named, NamedRegistry } from "@varve/gateway";
import { requireSettled } from "./delivery/acknowledger.ts";
import { pull } from "./delivery/pull.ts";
import { invalidArgument } from "./errors.ts";
import { iamMethods } from "./iam-methods.ts";
import { command, method, type UnaryMethod } from "./method.ts";
import { type Collection, collectionPrefix } from "./names.ts";
import { publish } from "./publish.ts";
import { listPage } from "./resources/paging.ts";
import type { Call, Topic, TopicLink } from "./resources/registries.ts";
import { reads, topicMessage } from "./resources/topics.ts";
import { schemaMethods } from "./schema-methods.ts";
import type { Services } from "./services.ts";
import * as wire from "./wire/messages.ts";
import type { Decoded } from "./wire/schema.ts";

type ListRequest = Decoded<typeof wire.listRequest>;

export const publishPath = "/google.pubsub.v1.Publisher/Publish";
export const streamingPullPath = "/google.pubsub.v1.Subscriber/StreamingPull";

const publisher: Readonly<Record<string, UnaryMethod>> = {
  CreateTopic: method(wire.topic, wire.topic, ({ topics }, call, topic) =>
    topics.create(call, topic).then(topicMessage),
  ),
  GetTopic: method(wire.nameRequest, wire.topic, ({ topics }, call, { name }) =>
    topics.get(call, name).then(topicMessage),
  ),
  UpdateTopic: method(wire.updateTopicRequest, wire.topic, ({ topics }, call, request) =>
    topics.update(call, request).then(topicMessage),
  ),
  DeleteTopic: command(wire.nameRequest, ({ topics }, call, { name }) => topics.delete(call, name)),
  ListTopics: method(wire.listRequest, wire.topicList, async ({ registries: { topics } }, call, request) => {
    const matches = (topic: Topic) => topic.attributes.deletedBy === undefined && topics.hasTopic(topic);
    const { entries, nextPageToken } = await listPage(topics, call, { ...inProject(request, "topics"), matches });
    return { topics: entries.map(topicMessage), nextPageToken };
  }),
  ListTopicSubscriptions: method(wire.listRequest, wire.subscriptionNames, async (services, call, request) => {
    const { names, nextPageToken } = await readersOf(services, services.registries.subscriptions, call, request);
    return { subscriptions: names, nextPageToken };
  }),
  ListTopicSnapshots: method(wire.listRequest, wire.snapshotNames, async (services, call, request) => {
    const { names, nextPageToken } = await readersOf(services, services.registries.snapshots, call, request);
    return { snapshots: names, nextPageToken };
  }),
  DetachSubscription: command(wire.nameRequest, ({ subscriptions }, call, { name }) =>
    subscriptions.detach(call, name),
  ),
  Publish: method(
    wire.publishRequest,
    wire.publishResponse,
    async (services, call, request) => ({ messageIds: await publish(services, call, request) }),
    "publish",
  ),
};

const subscriber: Readonly<Record<string, UnaryMethod>> = {
  CreateSubscription: method(wire.subscription, wire.subscription, async ({ subscriptions }, call, request) =>
    subscriptions.describe(await subscriptions.create(call, request), call.signal),
  ),
  GetSubscription: method(wire.nameRequest, wire.subscription, async ({ subscriptions }, call, { name }) =>
    subscriptions.describe(await subscriptions.get(call, name), call.signal),
  ),
  UpdateSubscription: method(
    wire.updateSubscriptionRequest,
    wire.subscription,
    async ({ subscriptions }, call, request) =>
      subscriptions.describe(await subscriptions.update(call, request), call.signal),
  ),
  ModifyPushConfig: command(wire.modifyPushConfigRequest, ({ subscriptions }, call, { subscription, pushConfig }) =>
    subscriptions.modifyPush(call, subscription, pushConfig),
  ),
  DeleteSubscription: command(wire.nameRequest, ({ subscriptions }, call, { name }) =>
    subscriptions.delete(call, name),
  ),
  ListSubscriptions: method(wire.listRequest, wire.subscriptionList, async (services, call, request) => {
    const page = await listPage(services.registries.subscriptions, call, inProject(request, "subscriptions"));
    const described = page.entries.map((entry) => services.subscriptions.describe(entry, call.signal));
    return { subscriptions: await Promise.all(described), nextPageToken: page.nextPageToken };
  }),
  Pull: method(
    wire.pullRequest,
    wire.pullResponse,
    async (services, call, request) => ({ receivedMessages: await pull(services, call, request) }),
    "pull",
  ),
  Acknowledge: command(
    wire.acknowledgeRequest,
    async ({ subscriptions, acknowledger }, call, { subscription: name, ackIds }) => {
      const subscription = await subscriptions.forReading(call, name);
      requireSettled(subscription, ackIds, await acknowledger.acknowledge(call, subscription, notEmpty(ackIds)));
    },
    "acknowledge",
  ),
  ModifyAckDeadline: command(
    wire.modifyAckDeadlineRequest,
    async ({ subscriptions, acknowledger }, call, { subscription: name, ackIds, ackDeadlineSeconds }) => {
      const subscription = await subscriptions.forReading(call, name);
      const results = await acknowledger.modifyDeadline(call, subscription, notEmpty(ackIds), ackDeadlineSeconds);
      requireSettled(subscription, ackIds, results);
    },
    "acknowledge",
  ),
  CreateSnapshot: method(wire.createSnapshotRequest, wire.snapshot, async ({ snapshots }, call, request) =>
    snapshots.describe(await snapshots.create(call, request), call.signal),
  ),
  GetSnapshot: method(wire.nameRequest, wire.snapshot, async ({ snapshots }, call, { name }) =>
    snapshots.describe(await snapshots.get(call, name), call.signal),
  ),
  UpdateSnapshot: method(wire.updateSnapshotRequest, wire.snapshot, async ({ snapshots }, call, request) =>
    snapshots.describe(await snapshots.update(call, request), call.signal),
  ),
  DeleteSnapshot: command(wire.nameRequest, ({ snapshots }, call, { name }) => snapshots.delete(call, name)),
  ListSnapshots: method(wire.listRequest, wire.snapshotList, async (services, call, request) => {
    const page = await listPage(services.registries.snapshots, call, inProject(request, "snapshots"));
    const described = page.entries.map((entry) => services.snapshots.describe(entry, call.signal));
    return { snapshots: await Promise.all(described), nextPageToken: page.nextPageToken };
  }),
  Seek: command(wire.seekRequest, ({ snapshots }, call, request) => snapshots.seek(call, request)),
};

const byService = Object.entries({
  "google.pubsub.v1.Publisher": publisher,
  "google.pubsub.v1.Subscriber": subscriber,
  "google.pubsub.v1.SchemaService": schemaMethods,
  "google.iam.v1.IAMPolicy": iamMethods,
});

export const methodsByName: ReadonlyMap<string, UnaryMethod> = new Map(
  byService.flatMap(([, methods]) => Object.entries(methods)),
);

/** The unary Pub/Sub methods, by gRPC path. */
export const unaryMethods: ReadonlyMap<string, UnaryMethod> = new Map(
  byService.flatMap(([service, methods]) =>
    Object.entries(methods).map(([name, one]) => [`/${service}/${name}`, one] as const),
  ),
);

function inProject(request: ListRequest, collection: Collection): ListRequest & { readonly prefix: string } {
  return { ...request, prefix: collectionPrefix(request.parent, collection) };
}

/** Lists one page of the names of a topic's subscriptions or snapshots, which may be in any project. */
async function readersOf<Attributes extends TopicLink & { readonly isDetached?: boolean }>(
  { topics }: Services,
  registry: NamedRegistry<Attributes>,
  call: Call,
  request: ListRequest,
): Promise<{ readonly names: readonly string[]; readonly nextPageToken: string }> {
  const topic = await topics.get(call, request.parent);
  const matches = (reader: Named<Attributes>) => reads(reader, topic) && !reader.attributes.isDetached;
  const { entries, nextPageToken } = await listPage(registry, call, { ...request, prefix: "", matches });
  return { names: entries.map(({ name }) => name), nextPageToken };
}

function notEmpty(ackIds: readonly string[]): readonly string[] {
  if (ackIds.length === 0) throw invalidArgument("ack_ids must not be empty");
  return ackIds;
}
