// The error that each API reports for a missing permission, whether or not the resource exists.

import { stampMaxTimestamp } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { handlers, schemas } from "@varve/transport-kafka";
import { expect, test, vi } from "vitest";
import { codes, topic } from "./admin-cluster.ts";
import { aclOf, operations, startGuardedCluster, upsertionOf } from "./guarded-cluster.ts";
import { codeOf } from "./sasl-login.ts";
import { batchOf } from "./simulated-listener.ts";

const { admin, userWith } = await startGuardedCluster();
const created = await admin.call(schemas.CreateTopics, 7, {
  topics: [topic("orders", [], { "cleanup.policy": "compact" })],
});
const { topicId } = created.topics[0]!;
await admin.call(schemas.FindCoordinator, 3, { key: "g" });
await vi.waitFor(
  async () => expect(errorsOf(await admin.call(schemas.OffsetFetch, 7, { groupId: "g" }))).toEqual([]),
  60_000,
);
const unprivileged = await userWith("nobody");
const member = await userWith(
  "member",
  aclOf("member", "all", "group", "g"),
  aclOf("member", "all", "transactionalId", "t"),
);
const operator = await userWith("operator", aclOf("operator", "all", "cluster"));

/** The distinct errors anywhere in a response. */
function errorsOf(response: object): string[] {
  const found = [...JSON.stringify(response).matchAll(/"(?:errorCode|partitionErrorCode)":(-?[1-9]\d*)/g)];
  return [...new Set(found.map(([, code]) => codeOf({ errorCode: Number(code) })))];
}

/** One request that fits every API. The codec ignores the fields that a schema lacks. */
function requestOf(name: string) {
  const partitions = [{ offset: -1, timestamp: -1, replicas: [1] }];
  const topics = [
    { name, topic: name, topicName: name, topicId, partitions, partitionIndexes: [0], count: 9, numPartitions: 0 },
  ];
  const topicData = [{ name, topicId, partitionData: [{ records: [batchOf(10)] }] }];
  const resources = [
    { resourceType: 2, resourceName: name, configs: [{ name: "cleanup.policy", value: "delete", configOperation: 2 }] },
  ];
  const group = { groupId: "g", key: "g", memberId: "m", coordinatorKeys: ["g"], groupIds: ["g"], groupsNames: ["g"] };
  return { ...group, topics, topicData, resources, acks: -1, responsePartitionLimit: 10 };
}

const overrides = (name: string) => ({
  Metadata: { topics: [{ name }] },
  DeleteTopics: { topics: [{ name }] },
  DescribeGroups: { groups: ["g"] },
  OffsetFetch: { groups: [{ groupId: "g", topics: requestOf(name).topics }] },
  ConsumerGroupHeartbeat: { subscribedTopicNames: [name] },
  ShareGroupHeartbeat: { subscribedTopicNames: [name] },
  DescribeShareGroupOffsets: { groups: [{ groupId: "g", topics: [{ topicName: name, partitions: [0] }] }] },
  AddPartitionsToTxn: { v3AndBelowTransactionalId: "t", v3AndBelowTopics: [{ name, partitions: [0] }] },
  DescribeTransactions: { transactionalIds: ["t"] },
  ElectLeaders: { topicPartitions: [{ topic: name, partitions: [0] }] },
  AlterReplicaLogDirs: { dirs: [{ topics: [{ name, partitions: [0] }] }] },
  DescribeLogDirs: { topics: null },
  CreateAcls: { creations: [aclOf("nobody", "all", "cluster")] },
  DeleteAcls: { filters: [{}] },
  AlterUserScramCredentials: { upsertions: [upsertionOf("admin")] },
  AlterClientQuotas: { entries: [{}] },
});

async function errorsFor(client, api: string, name: string, version = versionsOf(api).at(-1)!): Promise<string[]> {
  return errorsOf(
    await client.call(schemas[api], version, { ...requestOf(name), ...overrides(name)[api], topicNames: [name] }),
  );
}

function versionsOf(api: string): number[] {
  const { schema, versions = schema.versions } = handlers.get(schemas[api].key)!;
  return Array.from({ length: versions.max + 1 }, (_, version) => version).slice(schema.versions.min);
}

const words = (text: string) => text.split(/\s+/);
const deniedBy = {
  TOPIC:
    words(`Produce Fetch ListOffsets OffsetForLeaderEpoch Metadata CreateTopics DeleteTopics CreatePartitions DeleteRecords
    DescribeConfigs AlterConfigs IncrementalAlterConfigs DescribeProducers DescribeTopicPartitions`),
  GROUP: words(`FindCoordinator JoinGroup SyncGroup Heartbeat LeaveGroup ConsumerGroupHeartbeat ConsumerGroupDescribe
    OffsetCommit OffsetFetch OffsetDelete DescribeGroups DeleteGroups ShareGroupHeartbeat ShareFetch ShareAcknowledge
    ShareGroupDescribe DescribeShareGroupOffsets AlterShareGroupOffsets DeleteShareGroupOffsets`),
  TRANSACTIONAL_ID: words("AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit EndTxn DescribeTransactions"),
  CLUSTER:
    words(`InitProducerId ElectLeaders AlterPartitionReassignments ListPartitionReassignments AlterReplicaLogDirs DescribeLogDirs
    DescribeQuorum ListConfigResources DescribeAcls CreateAcls DeleteAcls DescribeUserScramCredentials AlterUserScramCredentials
    DescribeClientQuotas AlterClientQuotas UnregisterBroker`),
};
const open = words("ApiVersions SaslHandshake SaslAuthenticate DescribeCluster ListGroups ListTransactions");

test("every API is listed here", () => {
  expect([...Object.values(deniedBy).flat(), ...open].sort()).toEqual(
    [...handlers.values()].map(({ schema }) => schema.name).sort(),
  );
});

test.each(Object.entries(deniedBy).flatMap(([type, apis]) => apis.map((api) => [api, `${type}_AUTHORIZATION_FAILED`])))(
  "every version of %s reports %s",
  async (api, code) => {
    // Older DescribeLogDirs responses have no field for the error.
    for (const version of versionsOf(api).filter((each) => api !== "DescribeLogDirs" || each >= 3)) {
      for (const name of ["orders", "missing"])
        expect(await errorsFor(unprivileged, api, name, version), `v${version} ${name}`).toEqual([code]);
    }
  },
);

test.each([
  ...words("OffsetCommit OffsetFetch OffsetDelete ConsumerGroupHeartbeat").map((api) => [api, member] as const),
  ...words("AddPartitionsToTxn ShareGroupHeartbeat DescribeShareGroupOffsets AlterShareGroupOffsets").map(
    (api) => [api, member] as const,
  ),
  ...words("ElectLeaders AlterPartitionReassignments ListPartitionReassignments AlterReplicaLogDirs").map(
    (api) => [api, operator] as const,
  ),
])("%s reports a hidden topic instead of leaving it out", async (api, client) => {
  for (const version of versionsOf(api)) {
    for (const name of ["orders", "missing"]) {
      expect(await errorsFor(client, api, name, version), `v${version} ${name}`).toEqual([
        "TOPIC_AUTHORIZATION_FAILED",
      ]);
    }
  }
});

test("a denied batch is not opened", async () => {
  const viewer = await userWith("viewer", aclOf("viewer", "describe", "topic", "orders"));
  const corrupt = batchOf(10);
  stampMaxTimestamp(corrupt, 0, -1, nodeCompression);
  corrupt[corrupt.length - 3]! ^= 1;
  const request = { acks: -1, topicData: [{ name: "orders", topicId, partitionData: [{ records: [corrupt] }] }] };
  expect(errorsOf(await admin.call(schemas.Produce, 13, request))).toEqual(["CORRUPT_MESSAGE"]);
  for (const client of [viewer, unprivileged]) {
    for (const version of [9, 13])
      expect(errorsOf(await client.call(schemas.Produce, version, request))).toEqual(["TOPIC_AUTHORIZATION_FAILED"]);
  }
});

test("auto-creation needs both describe and create", async () => {
  const acls = [
    aclOf("maker", "describe", "topic", "seen"),
    aclOf("maker", "create", "topic", "blind"),
    aclOf("maker", "all", "topic", "own"),
  ];
  const maker = await userWith("maker", ...acls);
  const topics = words("seen blind __consumer_offsets own").map((name) => ({ name }));
  expect(codes((await maker.call(schemas.Metadata, 12, { topics })).topics)).toEqual([
    ...Array(3).fill("TOPIC_AUTHORIZATION_FAILED"),
    "NONE",
  ]);
  const names = async (client) =>
    (await client.call(schemas.Metadata, 12, { topics: null })).topics.map(({ name }) => name);
  await admin.call(schemas.FindCoordinator, 3, { key: "any" });
  expect([await names(admin), await names(maker)]).toEqual([["__consumer_offsets", "orders", "own"], ["own"]]);
});

test("settings need describe-configs, also for the topic's creator and for a list edit", async () => {
  const hidden = { ...aclOf("editor", "describeConfigs", "topic", "*"), permissionType: 2 };
  const editor = await userWith("editor", aclOf("editor", "all", "topic", "*"), hidden);
  const [result] = (await editor.call(schemas.CreateTopics, 7, { topics: [topic("edited")] })).topics;
  expect(result).toMatchObject({ errorCode: 0, topicConfigErrorCode: 29, numPartitions: -1, configs: [] });
  expect(await errorsFor(editor, "DescribeConfigs", "orders")).toEqual(["TOPIC_AUTHORIZATION_FAILED"]);
  expect(await errorsFor(editor, "IncrementalAlterConfigs", "orders")).toEqual(["TOPIC_AUTHORIZATION_FAILED"]);
  expect(await errorsFor(editor, "DeleteRecords", "orders")).toEqual(["POLICY_VIOLATION"]);
});

test("broker settings need a cluster permission, name the security protocol and hold no security setting", async () => {
  const request = { resources: [{ resourceType: 4, resourceName: "1", configurationKeys: null }] };
  for (const api of [schemas.DescribeConfigs, schemas.IncrementalAlterConfigs]) {
    expect(errorsOf(await unprivileged.call(api, 1, request))).toEqual(["CLUSTER_AUTHORIZATION_FAILED"]);
  }
  const { configs } = (await operator.call(schemas.DescribeConfigs, 4, request)).results[0]!;
  expect(configs.find(({ name }) => name === "advertised.listeners")!.value).toMatch(/^SASL_PLAINTEXT:\/\//);
  expect(configs.filter(({ name }) => /tls|ssl|sasl|super|password/.test(name))).toEqual([]);
});

test("authorized operations follow the ACLs", async () => {
  const bits = (...names: (keyof typeof operations)[]) => names.reduce((set, name) => set | (1 << operations[name]), 0);
  const acls = [
    aclOf("reader", "read", "topic", "orders"),
    aclOf("reader", "read", "group", "g"),
    aclOf("reader", "alter", "cluster"),
  ];
  const reader = await userWith("reader", ...acls);
  const flags = {
    includeTopicAuthorizedOperations: true,
    includeClusterAuthorizedOperations: true,
    includeAuthorizedOperations: true,
  };
  const request = { ...flags, topics: [{ name: "orders" }], groups: ["g"], responsePartitionLimit: 10 };
  const topics = [{ topicAuthorizedOperations: bits("read", "describe") }];
  const clusterAuthorizedOperations = bits("alter", "describe");
  expect(await reader.call(schemas.Metadata, 9, request)).toMatchObject({ topics, clusterAuthorizedOperations });
  expect(await reader.call(schemas.DescribeTopicPartitions, 0, request)).toMatchObject({ topics });
  expect(await reader.call(schemas.DescribeCluster, 0, request)).toMatchObject({ clusterAuthorizedOperations });
  expect(await unprivileged.call(schemas.DescribeCluster, 0, request)).toMatchObject({
    clusterAuthorizedOperations: 0,
  });
  expect((await reader.call(schemas.DescribeGroups, 5, request)).groups).toMatchObject([
    { authorizedOperations: bits("read", "describe") },
  ]);
});

test("an internal topic is listed with Describe on it, and fetched only with Read", async () => {
  const name = "__consumer_offsets";
  const watcher = await userWith("watcher", aclOf("watcher", "describe", "topic", name));
  const listed = async (client) => (await client.call(schemas.Metadata, 12, { topics: null })).topics;
  expect([await listed(operator), await listed(watcher)]).toMatchObject([[], [{ name }]]);
  expect(await errorsFor(watcher, "Fetch", name, 12)).toEqual(["TOPIC_AUTHORIZATION_FAILED"]);
});

test("a classic member of a mixed group is not told the partitions of a hidden topic", async () => {
  const groupId = "mixed";
  const outsider = await userWith("outsider", aclOf("outsider", "read", "group", groupId));
  const modern = { groupId, memberId: "m", rebalanceTimeoutMs: 60_000, subscribedTopicNames: [], topicPartitions: [] };
  await expect.poll(async () => errorsOf(await admin.call(schemas.ConsumerGroupHeartbeat, 1, modern))).toEqual([]);
  async function assignmentOf(client): Promise<string> {
    const metadata = Buffer.from("\0\0\0\0\0\x01\0\x06orders\0\0\0\0");
    const { memberId, generationId } = await client.call(schemas.JoinGroup, 3, {
      groupId,
      sessionTimeoutMs: 60_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: "consumer",
      protocols: [{ name: "range", metadata }],
    });
    const synced = await client.call(schemas.SyncGroup, 2, { groupId, memberId, generationId });
    expect(errorsOf([synced, await client.call(schemas.LeaveGroup, 2, { groupId, memberId })])).toEqual([]);
    return Buffer.from(synced.assignment).toString();
  }
  expect(await assignmentOf(admin)).toContain("orders");
  expect(await assignmentOf(outsider)).not.toContain("orders");
});
