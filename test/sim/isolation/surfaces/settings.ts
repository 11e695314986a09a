// The settings of topics, queues and groups. A number gets one of its bounds, and a text gets a name.

import { groupConfigTable, managedTopicConfigTable, queueConfigTable, topicConfigTable } from "@varve/model";
import { schemas } from "@varve/transport-kafka";
import { callGrpc } from "../grpc-call.ts";
import type { Entry, Names, Surface } from "../names.ts";
import type { Tenant } from "../tenant.ts";
import { callKafka } from "./kafka.ts";

const [topicResource, groupResource] = [2, 32];

const texts: Readonly<Record<string, (names: Names) => string>> = {
  "pulsar.topic.name"(names) {
    const name = names.unused("pulsar");
    return `persistent://${names.scopeOf(name)}/prod/${name}`;
  },
  "pulsar.namespace": (names) => `${names.tenant}/prod`,
  "share.own.topic.id": (names) => Buffer.from(names.handlesOf("topic").topicId).toString("base64url"),
  "share.paused.keys": () => "",
  "share.pinned": () => "",
  "share.filter": () => "",
  "message.format.version": () => "3.0",
};

function settingValues(table: object, key: string, names: Names): string[] {
  const { type, choices, min, max, default: fallback } = table[key];
  if (type === "text") return [texts[key]?.(names) ?? names.unused("topic")];
  if (type === "boolean") return [String(!fallback)];
  return names.random.shuffle((choices ?? [min ?? fallback, max ?? fallback]).map(String));
}

/** Sets the first value that the node accepts, so that the outcome does not depend on the seed. */
function setFirst(method: string, request: object, key: string, [value, ...others]: string[]): ReturnType<Entry> {
  return (caller) => {
    const call = callGrpc(caller, method, { ...request, set: { [key]: value } });
    return others.length === 0 ? call : call.catch(() => setFirst(method, request, key, others)(caller));
  };
}

function alterOverKafka(caller: Tenant, resourceType: number, resourceName: string, name: string, value: string) {
  const resources = [{ resourceType, resourceName, configs: [{ name, value }] }];
  return callKafka(caller, schemas.IncrementalAlterConfigs, 1, { resources });
}

const topicSettings: Surface = {
  name: "topic-setting",
  rows: Object.keys(topicConfigTable),
  entryOf: (key) => (names) => {
    // The topic of a queue that subscribes to bill's shared topic.
    const topicName = names.of("sqs");
    const values = settingValues(topicConfigTable, key, names);
    const set = { [key]: values[0] };
    const topics = [{ name: `${topicName}-2`, partitionCount: 1, replicationFactor: 1, config: set }];
    const ways = [
      setFirst("Admin/AlterConfigs", { topicName }, key, values),
      (caller: Tenant) => callGrpc(caller, "Admin/CreateTopics", { topics }),
      (caller: Tenant) => alterOverKafka(caller, topicResource, topicName, key, values[0]!),
      (caller: Tenant) => caller.http("rest", `PATCH /v1/topics/${encodeURIComponent(topicName)}/settings`, set),
    ];
    return names.isOwn ? ways[0]! : names.random.pick(ways);
  },
  rejections: {
    ...Object.fromEntries(Object.keys(managedTopicConfigTable).map((key) => [key, /only `varve/])),
    "remote.storage.enable": /needs remote.storage.url/,
    "remote.storage.restore": /needs remote.storage.enable/,
  },
};

const queueSettings: Surface = {
  name: "queue-setting",
  rows: Object.keys(queueConfigTable),
  entryOf: (key) => (names) => {
    const [groupId, values] = [names.of("queue"), settingValues(queueConfigTable, key, names)];
    if (!names.isOwn && names.random.chance(0.5))
      return (caller) => alterOverKafka(caller, groupResource, groupId, key, values[0]!);
    return setFirst("Queues/AlterQueueConfig", { groupId }, key, values);
  },
};

const groupSettings: Surface = {
  name: "group-setting",
  rows: Object.keys(groupConfigTable),
  entryOf: (key) => (names) => {
    const group = names.of("group");
    return (caller) => alterOverKafka(caller, groupResource, group, key, String(groupConfigTable[key].default + 1));
  },
};

export const settingSurfaces: readonly Surface[] = [topicSettings, queueSettings, groupSettings];
