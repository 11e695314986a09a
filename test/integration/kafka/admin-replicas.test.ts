// The quorum, elections and reassignments over the Kafka protocol.

import { schemas } from "@varve/transport-kafka";
import { expect, test } from "vitest";
import { type AdminCluster, codes, startAdminCluster, topic } from "./admin-cluster.ts";

const {
  AlterPartitionReassignments,
  CreateTopics,
  DescribeCluster,
  DescribeQuorum,
  ElectLeaders,
  ListPartitionReassignments,
  Metadata,
} = schemas;
const patience = { timeout: 60_000 };

async function reassign({ call }: AdminCluster, replicas: number[] | null, allowReplicationFactorChange = true) {
  const { responses } = await call(AlterPartitionReassignments, 1, {
    allowReplicationFactorChange,
    topics: [{ name: "t", partitions: [{ replicas }] }],
  });
  return codes(responses[0]!.partitions)[0];
}

test("DescribeQuorum shows every voter reaching the high watermark", async () => {
  await using admin = await startAdminCluster();
  const describe = async (topicName: string) =>
    (await admin.call(DescribeQuorum, 2, { topics: [{ topicName, partitions: [{}] }] })).topics[0]!.partitions[0]!;
  const before = await describe("__cluster_metadata");
  await admin.create(topic("t"));
  const caughtUp = async () => {
    const { currentVoters, highWatermark } = await describe("__cluster_metadata");
    expect(highWatermark).toBeGreaterThan(before.highWatermark);
    return currentVoters.filter(({ logEndOffset }) => logEndOffset === highWatermark).map(({ replicaId }) => replicaId);
  };
  await expect.poll(caughtUp, patience).toEqual([1, 2, 3]);
  expect(codes([await describe("t")])).toEqual(["UNKNOWN_TOPIC_OR_PARTITION"]);
});

test("a preferred election moves the leader after the replicas are reordered", async () => {
  await using admin = await startAdminCluster();
  await admin.create(topic("t", [[1, 2]]));
  const named = await admin.call(ElectLeaders, 0, { topicPartitions: [{ topic: "t", partitions: [0, 0, 1] }] });
  expect(codes(named.replicaElectionResults[0]!.partitionResult)).toEqual([
    "ELECTION_NOT_NEEDED",
    "UNKNOWN_TOPIC_OR_PARTITION",
  ]);
  expect(await reassign(admin, [2, 1])).toBe("NONE");
  expect(await admin.call(ElectLeaders, 2, { topicPartitions: null })).toMatchObject({ errorCode: 0 });
  const { topics } = await admin.call(schemas.DescribeTopicPartitions, 0, {});
  expect(topics).toMatchObject([{ partitions: [{ leaderId: 2 }] }]);
});

test("a reassignment to a fenced broker is listed until it is cancelled", async () => {
  await using admin = await startAdminCluster();
  const { call, brokerId, otherId } = admin;
  await admin.create(topic("t", [[brokerId]]), topic("offline", [[otherId]]));
  admin.cluster.kill(otherId);
  await expect.poll(async () => (await call(DescribeCluster, 2, {})).brokers.length, patience).toBe(2);
  const { brokers } = await call(DescribeCluster, 2, { includeFencedBrokers: true });
  expect(brokers.filter(({ isFenced }) => isFenced)).toMatchObject([{ brokerId: otherId }]);
  const { replicaElectionResults } = await call(ElectLeaders, 2, { electionType: 1, topicPartitions: null });
  expect(replicaElectionResults.flatMap(({ partitionResult }) => codes(partitionResult))).toEqual([
    "ELIGIBLE_LEADERS_NOT_AVAILABLE",
  ]);

  expect(await reassign(admin, null)).toBe("NO_REASSIGNMENT_IN_PROGRESS");
  expect(await reassign(admin, [1, 2], false)).toBe("INVALID_REPLICATION_FACTOR");
  expect(await reassign(admin, [otherId])).toBe("NONE");
  for (const replicas of [[], [9], [-1], [1, 1]])
    expect(await reassign(admin, replicas)).toBe("INVALID_REPLICA_ASSIGNMENT");
  const moving = {
    partitionIndex: 0,
    replicas: [otherId, brokerId],
    addingReplicas: [otherId],
    removingReplicas: [brokerId],
  };
  expect((await call(ListPartitionReassignments, 0, {})).topics).toEqual([{ name: "t", partitions: [moving] }]);
  expect(await reassign(admin, null)).toBe("NONE");
  expect(
    (await call(ListPartitionReassignments, 0, { topics: [{ name: "t", partitionIndexes: [0] }] })).topics,
  ).toEqual([]);
});

test("a cancelled reassignment drops its complete copy, and is then no longer listed", async () => {
  await using admin = await startAdminCluster();
  const { call, brokerId, otherId, controllerId } = admin;
  const listed = async () => (await call(ListPartitionReassignments, 0, {})).topics[0]?.partitions[0];
  await admin.create(topic("t", [[brokerId]]));
  admin.cluster.kill(otherId);
  expect(await reassign(admin, [controllerId, otherId])).toBe("NONE");
  const inSync = async () => (await call(Metadata, 12, { topics: [{ name: "t" }] })).topics[0]!.partitions[0]!.isrNodes;
  await expect.poll(inSync, patience).toContain(controllerId);
  expect(await reassign(admin, null)).toBe("NONE");
  await expect.poll(listed, patience).toBeUndefined();
  await expect.poll(inSync, patience).toEqual([brokerId]);
});

test("without a quorum, requests end with their timeout", async () => {
  await using admin = await startAdminCluster();
  admin.cluster.kill(admin.controllerId);
  admin.cluster.kill(admin.otherId);
  const { topics } = await admin.call(CreateTopics, 7, { topics: [topic("t")], timeoutMs: 100 });
  const listed = await admin.call(ListPartitionReassignments, 0, { timeoutMs: 100 });
  expect(codes([...topics, listed])).toEqual(["REQUEST_TIMED_OUT", "REQUEST_TIMED_OUT"]);
});
