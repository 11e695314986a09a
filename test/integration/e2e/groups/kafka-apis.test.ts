// Every version of Kafka's group APIs, over a socket to a real broker.

import { nodeTcp } from "@varve/runtime/node";
import { startCluster } from "@varve/testing";
import { decodeResponse, encodeRequest, FrameBuffer, schemas } from "@varve/transport-kafka";
import { afterAll, expect, test } from "vitest";

const cluster = await startCluster({ brokers: 1, kafka: true, config: { "offsets.topic.num.partitions": 1 } });
const varve = await cluster.connect();
await varve.admin.createTopic({ name: "orders", partitions: 1 });
// Waits for the coordinator to load.
await varve.admin.groups.offsets("none");

const frames = new FrameBuffer();
let pending = Promise.withResolvers();
const events = {
  data(chunk) {
    frames.push(chunk);
    const frame = frames.size() === undefined ? undefined : frames.frame();
    if (frame !== undefined) pending.resolve(frame);
  },
  closed: () => pending.reject(new Error("the broker closed the connection")),
};
const socket = await nodeTcp.connect(cluster.kafkaBootstrap[0], events, new AbortController().signal);
afterAll(() => cluster[Symbol.asyncDispose]());

/** Uses the API's version that is closest to `wanted`. */
async function call(wanted, name, request) {
  const api = schemas[name];
  const version = Math.max(api.versions.min, Math.min(api.versions.max, wanted));
  pending = Promise.withResolvers();
  socket.write(encodeRequest(api, { version, correlationId: 1, clientId: "shop" }, request), () => {});
  return decodeResponse(api, version, await pending.promise).response;
}

const [{ topicId }] = (await call(12, "Metadata", { topics: [{ name: "orders" }] })).topics;
const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, committedOffset: 7, committedMetadata: "m" }));
const topics = [{ name: "orders", topicId, partitions, partitionIndexes: [0, 1, 0] }];
const partitionErrors = (response) => response.topics[0].partitions.map(({ errorCode }) => errorCode);
const joinOf = (groupId, metadata) => ({
  groupId,
  sessionTimeoutMs: 60_000,
  protocolType: "custom",
  protocols: [{ name: "p", metadata }],
});

test.each([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  "a classic group from creation to deletion, in version %i",
  async (version) => {
    const send = (name, request) => call(version, name, request);
    const [groupId, metadata, assignment] = [`classic-${version}`, Uint8Array.of(1), Uint8Array.of(2)];
    const found = await send("FindCoordinator", { key: groupId, coordinatorKeys: [groupId] });
    const { host, port } = found.coordinators[0] ?? found;
    expect(`${host}:${port}`).toBe(cluster.kafkaBootstrap[0]);

    const { errorCode, memberId } = await send("JoinGroup", joinOf(groupId, metadata));
    expect(errorCode).toBe(version >= 4 ? 79 : 0);
    expect(await send("JoinGroup", { ...joinOf(groupId, metadata), memberId })).toMatchObject({
      generationId: 1,
      protocolName: "p",
      leader: memberId,
      members: [{ memberId, metadata }],
    });
    const member = { groupId, memberId, generationId: 1, generationIdOrMemberEpoch: 1 };
    expect(await send("SyncGroup", { ...member, assignments: [{ memberId, assignment }] })).toMatchObject({
      assignment,
    });
    expect([await send("Heartbeat", member), await send("Heartbeat", { ...member, generationId: 2 })]).toMatchObject([
      { errorCode: 0 },
      { errorCode: 22 },
    ]);

    expect(partitionErrors(await send("OffsetCommit", { ...member, topics }))).toEqual([0, 3]);
    const fetched = await send("OffsetFetch", { groupId, topics, groups: [{ groupId, topics }] });
    expect((fetched.groups[0] ?? fetched).topics[0].partitions).toMatchObject([
      { committedOffset: 7, metadata: "m" },
      { committedOffset: -1 },
    ]);
    expect(await varve.admin.groups.offsets(groupId)).toMatchObject([{ offset: 7, metadata: "m" }]);

    expect((await send("DescribeGroups", { groups: [groupId, "none", groupId] })).groups).toMatchObject([
      {
        groupState: "Stable",
        protocolData: "p",
        members: [{ clientId: "shop", clientHost: expect.stringMatching(/^\/./), memberAssignment: assignment }],
      },
      { groupState: "Dead", errorCode: version >= 6 ? 69 : 0 },
    ]);
    expect((await send("ConsumerGroupDescribe", { groupIds: [groupId] })).groups).toMatchObject([{ errorCode: 69 }]);
    expect((await send("ListGroups", { statesFilter: ["STABLE"] })).groups).toContainEqual(
      expect.objectContaining({ groupId }),
    );
    expect(await varve.admin.groups.describe(groupId)).toMatchObject({ classicProtocolType: "custom", assignor: "p" });
    await expect(varve.consume("orders", { group: groupId }).ready()).rejects.toMatchObject({
      code: "INCONSISTENT_GROUP_PROTOCOL",
    });

    expect((await send("DeleteGroups", { groupsNames: [groupId] })).results).toMatchObject([{ errorCode: 68 }]);
    await send("LeaveGroup", { ...member, members: [member] });
    expect(partitionErrors(await send("OffsetDelete", { groupId, topics }))).toEqual([0, 3]);
    expect((await send("DeleteGroups", { groupsNames: [groupId] })).results).toMatchObject([{ errorCode: 0 }]);
  },
);

test.each([0, 1])("a KIP-848 member joins, commits and leaves, in version %i", async (version) => {
  const groupId = `consumer-${version}`;
  const join = {
    groupId,
    memberId: version === 0 ? "" : "mine",
    rebalanceTimeoutMs: 1_000,
    subscribedTopicNames: ["orders"],
    topicPartitions: [],
  };
  const { memberId, assignment } = await call(version, "ConsumerGroupHeartbeat", join);
  expect(assignment).toEqual({ topicPartitions: [{ topicId, partitions: [0] }] });
  expect((await call(version, "ConsumerGroupDescribe", { groupIds: [groupId] })).groups).toMatchObject([
    { groupState: "Stable", members: [{ memberId, assignment }] },
  ]);
  expect((await call(5, "DescribeGroups", { groups: [groupId] })).groups).toMatchObject([{ members: [{ memberId }] }]);
  expect((await call(5, "ListGroups", { statesFilter: ["Stable"], typesFilter: ["Consumer"] })).groups).toMatchObject([
    { groupId },
  ]);
  await call(9, "OffsetCommit", { groupId, memberId, generationIdOrMemberEpoch: 1, topics });
  expect((await call(10, "OffsetFetch", { groups: [{ groupId, topics: null }] })).groups[0].topics).toMatchObject([
    { topicId, partitions: [{ committedOffset: 7 }] },
  ]);
  expect(await call(version, "ConsumerGroupHeartbeat", { groupId, memberId, memberEpoch: -1 })).toMatchObject({
    errorCode: 0,
    memberEpoch: -1,
  });
});

test("a group at its size limit fits into the offsets topic", async () => {
  const bytes = new Uint8Array(3_890_000);
  const { memberId } = await call(3, "JoinGroup", joinOf("large", bytes));
  const { errorCode, assignment } = await call(3, "SyncGroup", {
    groupId: "large",
    memberId,
    generationId: 1,
    assignments: [{ memberId, assignment: bytes }],
  });
  expect([errorCode, assignment.length]).toEqual([0, bytes.length]);
});

test("FindCoordinator rejects the key type of share state, which only brokers use", async () => {
  const found = await call(6, "FindCoordinator", { keyType: 2, coordinatorKeys: ["k"] });
  expect(found.coordinators[0]).toMatchObject({ errorCode: 42, errorMessage: expect.stringContaining("key type 2") });
});
