// The routes that look topics up, and list, create, grow and delete them.

import { requireClaim } from "@varve/gateway";
import { RestError } from "@varve/listener";
import { isJsonObject } from "@varve/schemas";
import { PulsarError } from "../errors.ts";
import { callLeaders } from "../leader-calls.ts";
import { requireAccess } from "../topics.ts";
import { audited, bodyOf, type Call, flag, objectOf, type Routes, unsupported } from "./call.ts";
import { changeTopic, fullNameOf, placeOf, topicPath, wholeTopic } from "./topic-changes.ts";

export const topicRoutes: Routes = {
  async "GET /lookup/v2/topic/persistent/*/*/*"({ node, caller, http, query, signal }, ...parts) {
    const listener = query.get("listenerName") || http.headers.get("x-pulsar-listenername");
    if (listener && listener !== "external") throw new RestError(400, 'the only listener name is "external"');
    const place = await node.topics.locate(caller, fullNameOf(parts));
    const { address } = await node.lookup.ownerOf(place, listener === "external", signal);
    const url = `pulsar://${address}`;
    // The C++ client needs both members.
    return { brokerUrl: url, nativeUrl: url, brokerUrlTls: http.connection.isTls ? `pulsar+ssl://${address}` : "" };
  },

  "GET /admin/v2/persistent/*/*"({ node, caller, query }, tenant, local) {
    if (query.get("bundle")) throw unsupported("bundles");
    return node.topics.list(caller, `${tenant}/${local}`);
  },

  "GET /admin/v2/persistent/*/*/partitioned": ({ node, caller }, tenant, local) =>
    node.topics
      .described(caller, `${tenant}/${local}`)
      .flatMap(({ name, known }) => (known.partitionCount > 1 ? name : [])),

  async [`GET ${topicPath}/partitions`](call, ...parts) {
    const { node, caller, signal } = call;
    const name = node.topics.resolve(fullNameOf(parts));
    const { partitionCount } = await node.topics.open(caller, name, flag(call, "checkAllowAutoCreation"), signal);
    return { partitions: name.partition === undefined && partitionCount > 1 ? partitionCount : 0 };
  },

  [`PUT ${topicPath}`](call, ...parts) {
    if (Object.keys(objectOf(call)).length > 0) throw unsupported("the properties of a topic");
    return create(call, parts, 1);
  },

  [`PUT ${topicPath}/partitions`]: (call, ...parts) => create(call, parts, partitionCountOf(call)),

  async [`POST ${topicPath}/partitions`](call, ...parts) {
    const count = partitionCountOf(call);
    const place = wholeTopic(await placeOf(call, parts));
    const { topic, partitionCount } = place;
    requireAccess(call.caller, "alter", place);
    if (count < partitionCount)
      throw new RestError(422, `the topic has ${partitionCount} partitions, and cannot shrink`);
    if (count === partitionCount) return;
    await changeTopic(
      call,
      topic,
      (admin) => admin.createPartitions(topic, count, { warn: false, signal: call.signal }),
      (known) => known.partitionCount >= count,
    );
  },

  [`DELETE ${topicPath}`]: (call, ...parts) => remove(call, parts),
  [`DELETE ${topicPath}/partitions`]: (call, ...parts) => remove(call, parts),
};

function partitionCountOf(call: Call): number {
  const body = bodyOf(call);
  if (isJsonObject(body) && Object.keys(body.properties ?? {}).length > 0)
    throw unsupported("the properties of a topic");
  const count = isJsonObject(body) ? body.partitions : body;
  if (typeof count === "number" && Number.isInteger(count) && count > 0 && count < 2 ** 31) return count;
  throw new RestError(406, "the number of partitions must be a whole number above 0");
}

async function create(call: Call, parts: readonly string[], partitionCount: number): Promise<void> {
  const { node, caller, signal } = call;
  const name = wholeTopic(node.topics.resolve(fullNameOf(parts)));
  requireClaim(caller, name.clientName, name.topic);
  const creation = async () => {
    if (await node.topics.createNew(name, partitionCount, signal)) return;
    if (node.topics.resolve(name.fullName).topic === name.topic) throw new RestError(409, "This topic already exists");
    throw new PulsarError("ServiceNotReady", `topic ${name.topic} was just created for another name`);
  };
  await audited(call, "create-topic", `topic ${name.topic}`, creation());
}

async function remove(call: Call, parts: readonly string[]): Promise<void> {
  const { node, caller, signal } = call;
  const place = wholeTopic(await placeOf(call, parts));
  const { topic, topicId } = place;
  requireAccess(caller, "delete", place);
  const connected = flag(call, "force") ? [] : await callLeaders(node, place, { kind: "describe" }, signal);
  if (connected.some(({ publishers, consumers }) => publishers.length + consumers.length > 0))
    throw new RestError(412, "the topic has connected producers or consumers; close them, or use force=true");
  const subscriptions = await node.subscriptions.list(caller, place, signal);
  await changeTopic(
    call,
    topic,
    (admin) => admin.deleteTopic(topic, { signal }),
    (known) => known.topicId !== topicId,
  );
  for (const { name } of subscriptions.values()) await node.subscriptions.registry.repair(name, signal);
}
