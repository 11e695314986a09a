// Topic and broker settings over the Kafka protocol.

import { createBackup, Repository, Restore } from "@varve/backup";
import { nodeMetrics } from "@varve/runtime/node";
import { schemas } from "@varve/transport-kafka";
import { afterAll, expect, test } from "vitest";
import { MemoryStore } from "../../../packages/backup/test/scenarios/world.ts";
import { codes, startAdminCluster, topic } from "./admin-cluster.ts";

const { AlterConfigs, DescribeConfigs, IncrementalAlterConfigs, ListConfigResources } = schemas;
const admin = await startAdminCluster();
afterAll(() => admin[Symbol.asyncDispose]());
const { call, create, brokerId, otherId } = admin;

const longMax = "9223372036854775807";
const operations = { set: 0, delete: 1, append: 2, subtract: 3, unknown: 4 };
/** A topic by name or a broker by id. */
const resource = (name: string | number) => ({
  resourceType: typeof name === "string" ? 2 : 4,
  resourceName: String(name),
});

async function overrides(name: string): Promise<Record<string, string | null>> {
  const { configs } = (await call(DescribeConfigs, 1, { resources: [resource(name)] })).results[0]!;
  return Object.fromEntries(
    configs.filter(({ configSource }) => configSource === 1).map((entry) => [entry.name, entry.value]),
  );
}

async function alter(
  target: string | number,
  operation: keyof typeof operations,
  name: string,
  value: string | null = null,
) {
  const resources = [{ ...resource(target), configs: [{ name, value, configOperation: operations[operation] }] }];
  return codes((await call(IncrementalAlterConfigs, 1, { resources })).responses)[0];
}

test("settings that Kafka's tools send read back unchanged", async () => {
  const config = {
    "cleanup.policy": "compact,delete",
    "compression.type": "lz4",
    "leader.replication.throttled.replicas": "0:1,0:2",
    "message.format.version": "2.8-IV1",
    "message.timestamp.difference.max.ms": longMax,
    "remote.storage.enable": "false",
    "retention.ms": longMax,
  };
  await create(topic("tools", [], { ...config, preallocate: " True" }));
  expect(await overrides("tools")).toEqual({ ...config, preallocate: "true" });
});

test("a setting has its type, source and synonyms, and a repeated resource is described once", async () => {
  await create(topic("typed", [], { "retention.ms": "5000" }));
  const resources = [
    ...Array(1_000).fill({ ...resource("typed"), configurationKeys: ["retention.ms"] }),
    resource("absent"),
    resource("a b"),
  ];
  const { results } = await call(DescribeConfigs, 4, { resources, includeSynonyms: true });
  expect(codes(results)).toEqual(["NONE", "UNKNOWN_TOPIC_OR_PARTITION", "INVALID_TOPIC_EXCEPTION"]);
  const synonyms = [
    { name: "retention.ms", value: "5000", source: 1 },
    { name: "log.retention.ms", value: "604800000", source: 5 },
  ];
  expect(results[0]!.configs).toMatchObject([{ value: "5000", configType: 5, documentation: null, synonyms }]);
});

test("AlterConfigs replaces all settings, and accepts everything that DescribeConfigs returns", async () => {
  await create(topic("replaced", [], { "retention.ms": "5000" }));
  const resources = [{ ...resource("replaced"), configs: [{ name: "segment.ms", value: "7000" }] }];
  await call(AlterConfigs, 0, { resources, validateOnly: true });
  expect(await overrides("replaced")).toEqual({ "retention.ms": "5000" });
  await call(AlterConfigs, 0, { resources });
  expect(await overrides("replaced")).toEqual({ "segment.ms": "7000" });
  const { results } = await call(DescribeConfigs, 4, { resources: [resource("replaced")] });
  expect(codes((await call(AlterConfigs, 2, { resources: results })).responses)).toEqual(["NONE"]);
});

test("AlterConfigs keeps the origin of a restored topic, whether it is written back or left out", async () => {
  const varve = await admin.cluster.connect();
  const { signal } = new AbortController();
  const repository = new Repository({ ...varve.raw.ports, metrics: nodeMetrics(), objectStore: new MemoryStore() });
  await create(topic("saved"));
  await createBackup(varve.admin.backupCalls, repository, { signal });
  await (
    await Restore.prepare(varve.admin.backupCalls, repository, { topic: "saved", name: "restored", signal })
  ).run();
  await expect.poll(async () => Object.keys(await overrides("restored"))).toEqual(["restore.origins"]);
  const { results } = await call(DescribeConfigs, 4, { resources: [resource("restored")] });
  expect(codes((await call(AlterConfigs, 2, { resources: results })).responses)).toEqual(["NONE"]);
  const resources = [{ ...resource("restored"), configs: [{ name: "segment.ms", value: "7000" }] }];
  expect(codes((await call(AlterConfigs, 2, { resources })).responses)).toEqual(["NONE"]);
  expect(Object.keys(await overrides("restored")).sort()).toEqual(["restore.origins", "segment.ms"]);
});

test("IncrementalAlterConfigs sets, deletes, appends and subtracts", async () => {
  await create(topic("edited"));
  await alter("edited", "set", "retention.ms", "5000");
  await alter("edited", "append", "cleanup.policy", "compact,delete");
  expect(await overrides("edited")).toEqual({ "retention.ms": "5000", "cleanup.policy": "delete,compact" });
  await alter("edited", "subtract", "cleanup.policy", "delete");
  await alter("edited", "delete", "retention.ms");
  expect(await overrides("edited")).toEqual({ "cleanup.policy": "compact" });
});

test("invalid edits change nothing", async () => {
  await create(topic("kept"));
  expect(await alter("kept", "append", "retention.ms", "1")).toBe("INVALID_CONFIG");
  expect(await alter("kept", "set", "__proto__", "1")).toBe("INVALID_CONFIG");
  expect(await alter("kept", "set", "remote.storage.enable", "true")).toBe("INVALID_CONFIG");
  expect(await alter("kept", "set", "message.timestamp.difference.max.ms", "1000")).toBe("INVALID_CONFIG");
  expect(await alter("kept", "set", "cleanup.policy", Array(1_000).fill("delete").join())).toBe("INVALID_CONFIG");
  expect(await alter("kept", "set", "retention.ms")).toBe("INVALID_REQUEST");
  expect(await alter("kept", "unknown", "retention.ms", "1")).toBe("INVALID_REQUEST");
  expect(await alter("absent", "set", "retention.ms", "1")).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  expect(await overrides("kept")).toEqual({});
});

test("a broker describes its own settings, and those that need a restart are read-only", async () => {
  const { results } = await call(DescribeConfigs, 4, { resources: [resource(brokerId), resource(otherId)] });
  expect(codes(results)).toEqual(["NONE", "INVALID_REQUEST"]);
  const readOnly = results[0]!.configs.filter((entry) => entry.readOnly);
  expect(Object.fromEntries(readOnly.map(({ name, value }) => [name, value]))).toMatchObject({
    "advertised.listeners": `PLAINTEXT://${admin.cluster.kafkaBootstrap[brokerId - 1]}`,
    "broker.id": String(brokerId),
    "log.retention.hours": "168",
  });
  expect(results[0]!.configs).toContainEqual(
    expect.objectContaining({ name: "auto.create.topics.enable", value: "true", readOnly: false, configSource: 4 }),
  );
  expect(await alter(brokerId, "set", "broker.rack", "a")).toBe("INVALID_REQUEST");
  expect(await alter(brokerId, "set", "leader.replication.throttled.rate", "1000")).toBe("NONE");
  expect(await alter(brokerId, "delete", "leader.replication.throttled.rate")).toBe("NONE");
});

const cluster = { resourceType: 4, resourceName: "" };

async function edit(target: typeof cluster, configs: Record<string, string | null>, validateOnly = false) {
  const edits = Object.entries(configs).map(([name, value]) => ({
    name,
    value,
    configOperation: value === null ? 1 : 0,
  }));
  return (await call(IncrementalAlterConfigs, 1, { resources: [{ ...target, configs: edits }], validateOnly }))
    .responses[0]!;
}

async function described(target: typeof cluster, ...configurationKeys: string[]) {
  const resources = [{ ...target, configurationKeys }];
  return (await call(DescribeConfigs, 4, { resources, includeSynonyms: true })).results[0]!.configs;
}

test("a cluster-wide default shows on topics and brokers with its source", async () => {
  await create(topic("heir"));
  await edit(cluster, { "log.retention.ms": "1000" }, true);
  expect(await described(cluster)).toEqual([]);
  await edit(cluster, { "log.retention.ms": "86400000" });
  const inherited = {
    value: "86400000",
    configSource: 3,
    synonyms: [
      { name: "log.retention.ms", value: "86400000", source: 3 },
      { name: "log.retention.ms", value: "604800000", source: 5 },
    ],
  };
  expect(await described(cluster)).toMatchObject([{ name: "log.retention.ms", ...inherited }]);
  expect(await described(resource(brokerId), "log.retention.ms")).toMatchObject([inherited]);
  expect(await described(resource("heir"), "retention.ms")).toMatchObject([inherited]);

  await call(AlterConfigs, 2, { resources: [{ ...cluster, configs: [{ name: "num.partitions", value: "4" }] }] });
  expect(await described(cluster)).toMatchObject([{ name: "num.partitions", value: "4" }]);
  const append = { name: "log.cleanup.policy", value: "compact", configOperation: operations.append };
  await call(IncrementalAlterConfigs, 1, { resources: [{ ...cluster, configs: [append] }] });
  expect(await described(resource("heir"), "cleanup.policy")).toMatchObject([{ value: "delete,compact" }]);
  await edit(cluster, { "num.partitions": null, "log.cleanup.policy": null });
  expect(await described(cluster)).toEqual([]);
});

test.each([
  [cluster, "log.retention.ms", "soon", /must be a whole number/],
  [cluster, "log.retention.hours", "1", /set log.retention.ms/],
  [cluster, "retention.ms", "1", /its cluster-wide default is log.retention.ms/],
  [cluster, "node.id", "7", /needs a restart/],
  [resource(brokerId), "min.insync.replicas", "1", /one value for the whole cluster/],
  [resource(99), "log.level", "warn", /no broker 99/],
])("a rejected broker setting names the cause and changes nothing: %j %s", async (target, key, value, cause) => {
  expect((await edit(target, { "auto.create.topics.enable": "false", [key]: value })).errorMessage).toMatch(cause);
  expect(await described(resource(brokerId), "auto.create.topics.enable")).toMatchObject([{ value: "true" }]);
});

test("the root logger is the broker's log.level", async () => {
  const logger = { resourceType: 8, resourceName: String(brokerId) };
  expect(codes([await edit(logger, { root: "WARN" })])).toEqual(["NONE"]);
  const rejected = [await edit(logger, { root: "LOUD" }), await edit(logger, { "kafka.server": "INFO" })];
  expect(codes(rejected)).toEqual(["INVALID_CONFIG", "INVALID_CONFIG"]);
  expect(await described(logger)).toMatchObject([{ name: "root", value: "WARN", configSource: 6 }]);
  expect(await described(resource(brokerId), "log.level")).toMatchObject([{ value: "warn", configSource: 2 }]);
  await edit(logger, { root: null });
  expect(await described(logger)).toMatchObject([{ value: "INFO" }]);
});

test("a default min ISR is reported as it applies to a topic with one replica", async () => {
  await create(topic("single", [[1]]));
  await create(topic("triple", [[1, 2, 3]]));
  expect(await described(resource("single"), "min.insync.replicas")).toMatchObject([{ value: "1", configSource: 5 }]);
  expect(await described(resource("triple"), "min.insync.replicas")).toMatchObject([{ value: "2" }]);
});

test("ListConfigResources filters by type", async () => {
  await create(topic("listed"));
  expect((await call(ListConfigResources, 1, {})).configResources).toContainEqual(resource("listed"));
  expect((await call(ListConfigResources, 1, { resourceTypes: [4, 4] })).configResources).toEqual(
    [1, 2, 3].map(resource),
  );
  expect(codes([await call(ListConfigResources, 1, { resourceTypes: [3] })])).toEqual(["UNSUPPORTED_VERSION"]);
});
