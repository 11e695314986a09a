// Creating, describing and deleting topics over the Kafka protocol.

import { nodeTcp } from "@varve/runtime/node";
import { schemas } from "@varve/transport-kafka";
import { afterAll, expect, test } from "vitest";
import { connectWire } from "../../support/clients/wire-client.ts";
import { codes, type NewTopic, startAdminCluster, topic } from "./admin-cluster.ts";

const {
  CreateTopics,
  CreatePartitions,
  DeleteTopics,
  DeleteRecords,
  DescribeTopicPartitions,
  DescribeLogDirs,
  DescribeProducers,
} = schemas;
const admin = await startAdminCluster();
afterAll(() => admin[Symbol.asyncDispose]());
const { call, create, brokerId, otherId } = admin;

const describeTopic = async (name: string) =>
  (await call(DescribeTopicPartitions, 0, { topics: [{ name }] })).topics[0]!;

test("validateOnly returns the counts and settings, and creates nothing", async () => {
  const { topics } = await call(CreateTopics, 7, {
    topics: [topic("dry", [], { "retention.ms": "1000" })],
    validateOnly: true,
  });
  expect(topics).toMatchObject([{ errorCode: 0, errorMessage: null, numPartitions: 1, replicationFactor: 3 }]);
  expect(topics[0]!.configs).toContainEqual(
    expect.objectContaining({ name: "retention.ms", value: "1000", configSource: 1 }),
  );
  expect(codes([await describeTopic("dry")])).toEqual(["UNKNOWN_TOPIC_OR_PARTITION"]);
});

test("each invalid topic fails alone, with Kafka's code", async () => {
  await create(topic("taken"));
  const cases: [NewTopic, string][] = [
    [topic("twice"), "INVALID_REQUEST"],
    [topic("taken", [], { unknown: "1" }), "TOPIC_ALREADY_EXISTS"],
    [topic("a b"), "INVALID_TOPIC_EXCEPTION"],
    [{ ...topic("no-partitions"), numPartitions: 0 }, "INVALID_PARTITIONS"],
    [{ ...topic("no-replicas"), replicationFactor: 0 }, "INVALID_REPLICATION_FACTOR"],
    [{ ...topic("four-replicas"), replicationFactor: 4 }, "INVALID_REPLICATION_FACTOR"],
    [{ ...topic("both", [[1]]), numPartitions: 1 }, "INVALID_REQUEST"],
    [{ ...topic("gap"), assignments: [{ partitionIndex: 1, brokerIds: [1] }] }, "INVALID_REPLICA_ASSIGNMENT"],
    [topic("unregistered", [[9]]), "INVALID_REPLICA_ASSIGNMENT"],
    [topic("same-broker", [[1, 1]]), "INVALID_REPLICA_ASSIGNMENT"],
    [topic("uneven", [[1], [2, 3]]), "INVALID_REPLICA_ASSIGNMENT"],
    [topic("empty", [[]]), "INVALID_REPLICA_ASSIGNMENT"],
    [topic("null", [], { "retention.ms": null }), "INVALID_CONFIG"],
    [topic("long-key", [], { ["k".repeat(32_767)]: "1" }), "INVALID_CONFIG"],
    [topic("valid"), "NONE"],
  ];
  const { topics } = await call(CreateTopics, 2, {
    topics: [...cases.map(([request]) => request), topic("twice")],
    timeoutMs: 0,
  });
  expect(codes(topics)).toEqual(cases.map(([, code]) => code));
});

test("manual assignments place new topics and new partitions", async () => {
  await create(topic("placed", [[3, 1]]));
  const grow = async (count: number, ...replicas: number[][]) => {
    const assignments = replicas.length === 0 ? null : replicas.map((brokerIds) => ({ brokerIds }));
    return codes((await call(CreatePartitions, 3, { topics: [{ name: "placed", count, assignments }] })).results)[0];
  };
  expect(await grow(1)).toBe("INVALID_PARTITIONS");
  expect(await grow(3, [1, 2])).toBe("INVALID_REPLICA_ASSIGNMENT");
  expect(await grow(2, [1])).toBe("INVALID_REPLICA_ASSIGNMENT");
  expect([await grow(2, [3, 2]), await grow(3)]).toEqual(["NONE", "NONE"]);
  expect((await describeTopic("placed")).partitions).toMatchObject([
    { replicaNodes: [3, 1] },
    { replicaNodes: [3, 2] },
    {},
  ]);
});

test("topics are deleted by name or by id", async () => {
  await create(topic("by-id"), topic("by-name"));
  const { topicId } = await describeTopic("by-id");
  const { responses } = await call(DeleteTopics, 6, {
    topics: [{ topicId }, { name: "absent" }, { name: "by-name", topicId }, {}],
  });
  expect(codes(responses)).toEqual(["NONE", "UNKNOWN_TOPIC_OR_PARTITION", "INVALID_REQUEST", "INVALID_REQUEST"]);
  expect(responses[0]).toMatchObject({ name: "by-id", topicId });
  expect(codes((await call(DeleteTopics, 1, { topicNames: ["by-name", "by-id"] })).responses)).toEqual([
    "NONE",
    "UNKNOWN_TOPIC_OR_PARTITION",
  ]);
});

test("the cursor pages through partitions in name order", async () => {
  await create({ ...topic("page-a"), numPartitions: 4 }, topic("page-b"));
  const request = { topics: [{ name: "page-b" }, { name: "page-a" }, { name: "page-b" }], responsePartitionLimit: 2 };
  const pages = [await call(DescribeTopicPartitions, 0, request)];
  while (pages.at(-1)!.nextCursor !== null)
    pages.push(await call(DescribeTopicPartitions, 0, { ...request, cursor: pages.at(-1)!.nextCursor }));
  const listed = pages.map(({ topics }) =>
    topics.map(({ name, partitions }) => `${name} ${partitions.map((one) => one.partitionIndex)}`),
  );
  expect(listed).toEqual([["page-a 0,1"], ["page-a 2,3"], ["page-b 0"]]);
  const foreign = await call(DescribeTopicPartitions, 0, { ...request, cursor: { topicName: "other" } });
  expect(codes(foreign.topics)).toEqual(["INVALID_REQUEST", "INVALID_REQUEST"]);
});

test("a written partition shows its producer and size, and its records can be deleted", async () => {
  await create(
    topic("data", [[brokerId], [otherId]]),
    topic("compacted", [[brokerId]], { "cleanup.policy": "compact" }),
  );
  const producer = (await admin.cluster.connect()).producer();
  for (const value of ["a", "b", "c"]) await producer.send("data", { value, partition: 0 });

  const { partitions } = (await call(DescribeProducers, 0, { topics: [{ name: "data", partitionIndexes: [0, 1, 2] }] }))
    .topics[0]!;
  expect(codes(partitions)).toEqual(["NONE", "NOT_LEADER_OR_FOLLOWER", "UNKNOWN_TOPIC_OR_PARTITION"]);
  expect(partitions[0]!.activeProducers).toMatchObject([
    { producerEpoch: 0, lastSequence: 2, currentTxnStartOffset: -1 },
  ]);

  for (const topics of [null, [{ topic: "data", partitions: [0, 0, 1, -1] }]]) {
    const [directory] = (await call(DescribeLogDirs, 4, { topics })).results;
    expect(directory!.usableBytes).toBeGreaterThan(0);
    expect(directory!.topics.find(({ name }) => name === "data")?.partitions).toMatchObject([
      { partitionIndex: 0, partitionSize: 3 * 69 },
    ]);
  }

  const deleteBelow = async (name: string, offset: number) =>
    (await call(DeleteRecords, 2, { topics: [{ name, partitions: [{ offset }] }] })).topics[0]!.partitions;
  for (const offset of [4, -2, 2 ** 60])
    expect(codes(await deleteBelow("data", offset))).toEqual(["OFFSET_OUT_OF_RANGE"]);
  expect(codes(await deleteBelow("compacted", 0))).toEqual(["POLICY_VIOLATION"]);
  expect(await deleteBelow("data", 1)).toMatchObject([{ errorCode: 0, lowWatermark: 1 }]);
  expect(await deleteBelow("data", -1)).toMatchObject([{ errorCode: 0, lowWatermark: 3 }]);
});

test("AlterReplicaLogDirs accepts only the directory that DescribeLogDirs reports", async () => {
  await create(topic("moved", [[brokerId], [otherId]]));
  const { logDir } = (await call(DescribeLogDirs, 4, {})).results[0]!;
  const moveTo = async (path: string) => {
    const { results } = await call(schemas.AlterReplicaLogDirs, 2, {
      dirs: [{ path, topics: [{ name: "moved", partitions: [0, 1] }] }],
    });
    return codes(results[0]!.partitions);
  };
  expect(await moveTo(logDir)).toEqual(["NONE", "REPLICA_NOT_AVAILABLE"]);
  expect(await moveTo("/elsewhere")).toEqual(["LOG_DIR_NOT_FOUND", "LOG_DIR_NOT_FOUND"]);
});

test("a flood of made-up topics or partitions closes the connection", async () => {
  const indexes = Array.from({ length: 20_001 }, (_, at) => at);
  for (const topics of [indexes.map((at) => ({ name: `${at}` })), [{ name: "absent", partitionIndexes: indexes }]]) {
    using client = await connectWire(nodeTcp, admin.cluster.kafkaBootstrap[0]!);
    await expect(client.call(DescribeProducers, 0, { topics })).rejects.toMatchObject({ code: "NETWORK_EXCEPTION" });
  }
});

test("a request too large for one controller call is split, and its response is bounded", async () => {
  const config = { "message.format.version": "3".repeat(2_800) };
  const request = {
    topics: Array.from({ length: 1_200 }, (_, at) => topic(`many-${at}`, [], config)),
    validateOnly: true,
  };
  const { topics } = await call(CreateTopics, 7, request);
  expect(codes(topics)).toEqual(Array(1_200).fill("NONE"));
  expect(topics.filter(({ configs }) => configs?.length)).toHaveLength(1_000);

  const { responses } = await call(DeleteTopics, 5, { topicNames: Array.from({ length: 10_001 }, (_, at) => `${at}`) });
  expect(new Set(codes(responses))).toEqual(new Set(["POLICY_VIOLATION"]));
  expect(responses.map(({ errorMessage }) => errorMessage).join("").length).toBeLessThanOrEqual(65_536);
});
