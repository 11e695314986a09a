// Pub/Sub's methods, over REST and over gRPC.

import { type Fields, PubSubClient, RpcError } from "../../../../packages/gateways/pubsub/test/driver.ts";
import { methodsByName, routes } from "../../../../packages/gateways/pubsub/test/tables.ts";
import { addresses, pushUrl } from "../cluster.ts";
import { avroOf, fillRoute, type Names, type Surface } from "../names.ts";

const kindsByCollection = {
  topics: "pubsub",
  subscriptions: "subscription",
  snapshots: "snapshot",
  schemas: "avro",
} as const;
type Collection = keyof typeof kindsByCollection;

function pathOf(names: Names, collection: Collection, id = names.of(kindsByCollection[collection])): string {
  return `projects/${names.scopeOf(id)}/${collection}/${id}`;
}

const schema = { type: "AVRO", definition: avroOf("from-shop") };
const labels = { note: "changed" };
const ackIds = (names: Names) => ({ ackIds: [names.handlesOf("subscription").ackId] });
const revision = (names: Names) => ({ revisionId: names.handlesOf("avro", "avro").revisionId });
const schemaSettings = (names: Names) => ({ schemaSettings: { schema: pathOf(names, "schemas"), encoding: "JSON" } });
const deadLetters = (names: Names) => ({
  deadLetterPolicy: { deadLetterTopic: pathOf(names, "topics", names.of("undelivered")), maxDeliveryAttempts: 5 },
});

/** Each method's fields besides the name of its resource. */
const bodies: Readonly<Record<string, (names: Names) => Fields>> = {
  CreateTopic: schemaSettings,
  UpdateTopic: (names) => ({ topic: schemaSettings(names), updateMask: "schemaSettings" }),
  Publish: () => ({ messages: [{ data: btoa("from-shop") }] }),
  CreateSubscription: (names) => ({
    topic: pathOf(names, "topics"),
    pushConfig: { pushEndpoint: pushUrl },
    ...deadLetters(names),
  }),
  UpdateSubscription: (names) => ({ subscription: deadLetters(names), updateMask: "deadLetterPolicy" }),
  Pull: () => ({ maxMessages: 9, returnImmediately: true }),
  Acknowledge: ackIds,
  ModifyAckDeadline: ackIds,
  ModifyPushConfig: () => ({ pushConfig: { pushEndpoint: pushUrl } }),
  Seek: (names) => ({ snapshot: pathOf(names, "snapshots") }),
  CreateSnapshot: (names) => ({ subscription: pathOf(names, "subscriptions") }),
  UpdateSnapshot: () => ({ snapshot: { labels }, updateMask: "labels" }),
  CreateSchema: (names) => ({ schema, schemaId: names.unused("avro") }),
  ValidateSchema: () => ({ schema }),
  ValidateMessage: (names) => ({ name: pathOf(names, "schemas"), message: btoa('{"from_shop":1}'), encoding: "JSON" }),
  CommitSchema: () => ({ schema }),
  RollbackSchema: revision,
  DeleteSchemaRevision: revision,
  SetIamPolicy: () => ({ policy: { bindings: [{ role: "roles/pubsub.admin", members: ["user:shop"] }] } }),
  TestIamPermissions: () => ({ permissions: ["pubsub.topics.get"] }),
};

/** The project and the resource that a route's path names. */
function resourceOf(route: string, names: Names): { project: string; collection: Collection; id?: string } {
  const collection = /\s(\w+)/.exec(route)![1] as Collection;
  if (route === "POST schemas") return { project: `projects/${names.scopeOf(names.unused("avro"))}`, collection };
  if (!route.includes("*")) return { project: `projects/${names.tenant}`, collection };
  const id = names[route.startsWith("PUT") ? "unused" : "of"](kindsByCollection[collection]);
  return { project: `projects/${names.scopeOf(id)}`, collection, id };
}

export const pubsubRest: Surface = {
  name: "pubsub-rest",
  rows: [...routes.keys()],
  entryOf: (route) => (names) => {
    const [method, , bodyField] = routes.get(route)!;
    const { project, id } = resourceOf(route, names);
    const line = fillRoute(route, () => id!).replace(" ", ` /v1/${project}/`);
    const fields = bodies[method]?.(names) ?? {};
    if (bodyField === undefined && route.startsWith("P")) return (caller) => caller.http("pubsubRest", line, fields);
    const { [bodyField ?? ""]: body, ...query } = fields;
    return (caller) => caller.http("pubsubRest", `${line}?${new URLSearchParams(query)}`, body);
  },
};

export const pubsubGrpc: Surface = {
  name: "pubsub",
  // The client's descriptors lack the IAM service, whose handlers the REST routes reach.
  rows: [...methodsByName.keys(), "StreamingPull"].filter((method) => !method.includes("Iam")),
  entryOf: (method) => (names) => {
    const [route, [, nameField]] = [...routes].find(([, [name]]) => name === method.replace("Streaming", ""))!;
    const { project, collection, id } = resourceOf(route, names);
    const name = id === undefined ? project : `${project}/${collection}/${id}`;
    // Google's messages have the name in one of these fields, and the encoder drops the others.
    const request: Fields = {
      name,
      project,
      parent: name,
      [collection.slice(0, -1)]: name,
      ...bodies[method]?.(names),
    };
    if (method === "ValidateMessage") request.schema = undefined;
    if (nameField.includes(".")) {
      request[nameField.split(".")[0]!].name = name;
      request.updateMask = { paths: [request.updateMask.replace(/[A-Z]/g, "_$&").toLowerCase()] };
    }
    return async (caller) => {
      const client = new PubSubClient(caller.network, addresses.pubsub!, caller.login);
      if (method !== "StreamingPull") return client.call(method, request).finally(() => client.close());
      const stream = client.stream(name);
      await caller.settle();
      if (stream.status !== undefined) throw new RpcError(stream.status);
    };
  },
};
