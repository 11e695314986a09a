// Deleting topics, adding partitions, altering configs and allocating producer ids.

import { decodeRecords, encodeRecords, replayAll, topicConfigOf } from "@varve/metadata";
import { expect, test } from "vitest";
import { allocateProducerIds } from "../src/decide/allocate-producer-ids.ts";
import { alterConfigs } from "../src/decide/alter-configs.ts";
import { confirmRemoval } from "../src/decide/confirm-removal.ts";
import { createPartitions } from "../src/decide/create-partitions.ts";
import { deleteTopics } from "../src/decide/delete-topics.ts";
import { initCluster } from "../src/decide/init-cluster.ts";
import {
  partitionsMax,
  producerIdBlockLength,
  requestPartitionsMax,
  requestTopicsMax,
  topicPartitionsMax,
} from "../src/limits.ts";
import { heartbeat } from "./broker-decisions.ts";
import {
  clusterOf,
  configChange,
  newTopic,
  partitionStates,
  topicIdOf,
  uuidOf,
  withBroker,
  withPartition,
  withTopics,
} from "./images.ts";
import { rejection } from "./refusal.ts";

const cluster = withTopics(clusterOf(0), 1, newTopic("orders", { partitionCount: 3 }), newTopic("payments"));
const orders = topicIdOf(1);
const payments = topicIdOf(2);

test("topics are deleted by name and by id, each with its outcome", () => {
  const { records, response } = deleteTopics(cluster, [
    { topicId: payments },
    { name: "none" },
    { topicId: topicIdOf(9) },
    { name: "orders" },
  ]);
  expect(response).toEqual([
    { kind: "ok", value: { name: "payments", topicId: payments } },
    { kind: "failed", failure: { code: "UNKNOWN_TOPIC_OR_PARTITION", message: 'no topic "none"' } },
    { kind: "failed", failure: { code: "UNKNOWN_TOPIC_ID", message: `no topic has the id ${topicIdOf(9)}` } },
    { kind: "ok", value: { name: "orders", topicId: orders } },
  ]);
  expect(records).toMatchObject([
    { kind: "remove-topic", topicId: payments },
    { kind: "remove-topic", topicId: orders },
    { resourceType: "deleted-topics", value: payments },
    { resourceType: "deleted-topics", value: orders },
  ]);
});

test("a topic named twice, once by name and once by id, is deleted once", () => {
  const { records, response } = deleteTopics(cluster, [{ name: "orders" }, { topicId: orders }]);
  expect(response.map((outcome) => (outcome.kind === "ok" ? "ok" : outcome.failure.code))).toEqual([
    "ok",
    "INVALID_REQUEST",
  ]);
  expect(records).toMatchObject([{ kind: "remove-topic" }, { resourceType: "deleted-topics" }]);
});

test("a request to delete more topics than allowed fails as a whole", () => {
  const topics = Array.from({ length: requestTopicsMax + 1 }, () => ({ name: "orders" }));
  expect(rejection(() => deleteTopics(cluster, topics))[0]).toBe("INVALID_REQUEST");
});

const more = (partitionCount: number, validateOnly = false) => ({ topicName: "orders", partitionCount, validateOnly });

test("added partitions follow the existing ones, with the same replication factor", () => {
  const three = withTopics(clusterOf(1, 2, 3), 1, newTopic("orders", { partitionCount: 2, replicationFactor: 2 }));
  const { records } = createPartitions(three, more(4));
  expect(records.map((record) => record.kind === "partition" && [record.partition, record.replicas.join()])).toEqual([
    [2, "3,1"],
    [3, "1,3"],
  ]);
  const grown = replayAll(three, records);
  expect([...grown.topics.get(orders)!.partitions.values()].map(({ replicas }) => replicas[0])).toEqual([1, 2, 3, 1]);
});

test("new partitions use the target replication factor of the existing ones, and get live leaders", () => {
  const three = withTopics(clusterOf(1, 2, 3), 1, newTopic("orders", { replicationFactor: 1 }));
  const moving = withPartition(three, 0, { replicas: [1, 2, 3], targetReplicas: [2, 3], addingReplicas: [2, 3] });
  expect(partitionStates(replayAll(moving, createPartitions(moving, more(3)).records)).slice(1)).toEqual([
    { replicas: [2, 3], leader: 2, leaderEpoch: 0, isr: [2, 3] },
    { replicas: [3, 1], leader: 3, leaderEpoch: 0, isr: [1, 3] },
  ]);
  const down = withBroker(three, 2, { isFenced: true });
  expect(partitionStates(replayAll(down, createPartitions(down, more(4)).records)).slice(1)).toEqual([
    { replicas: [3], leader: 3, leaderEpoch: 0, isr: [3] },
    { replicas: [1], leader: 1, leaderEpoch: 0, isr: [1] },
    { replicas: [3], leader: 3, leaderEpoch: 0, isr: [3] },
  ]);
});

test("new partitions whose brokers are all down begin in epoch 0 like the others, and are led by the first that comes back", () => {
  const three = withTopics(clusterOf(1, 2, 3), 1, newTopic("orders", { replicationFactor: 2 }));
  const down = [2, 3].reduce((image, brokerId) => withBroker(image, brokerId, { isFenced: true }), three);
  const grown = replayAll(down, decodeRecords(encodeRecords(createPartitions(down, more(3)).records)));
  expect(partitionStates(grown).slice(1)).toEqual([
    { replicas: [2, 3], leader: undefined, leaderEpoch: 0, isr: [], elr: [2, 3] },
    { replicas: [3, 1], leader: 1, leaderEpoch: 0, isr: [1], elr: [3] },
  ]);
  const beat = { brokerId: 3, brokerEpoch: 3, isDraining: false, problem: undefined };
  expect(partitionStates(replayAll(grown, heartbeat(grown, beat, true).records))[1]).toEqual({
    replicas: [2, 3],
    leader: 3,
    leaderEpoch: 1,
    isr: [3],
    elr: [2],
  });
});

test("validating only adds nothing", () => {
  expect(createPartitions(cluster, more(4, true)).records).toEqual([]);
});

test.each([
  ["as many as there are", more(3), "INVALID_PARTITIONS", "orders already has 3 partitions; 3 is not an increase"],
  ["fewer than there are", more(2), "INVALID_PARTITIONS", "2 is not an increase"],
  ["none", more(0), "INVALID_PARTITIONS", "1 to 10000 partitions, not 0"],
  ["more than a topic may have", more(topicPartitionsMax + 1), "INVALID_PARTITIONS", "not 10001"],
  ["more for no topic", { ...more(4), topicName: "none" }, "UNKNOWN_TOPIC_OR_PARTITION", 'no topic "none"'],
] as const)("rejects %s", (_, request, code, words) => {
  expect(rejection(() => createPartitions(cluster, request))).toEqual([code, expect.stringContaining(words)]);
});

test("partitions are added up to the limits of a topic, a request and the cluster", () => {
  const small = withTopics(clusterOf(0), 1, newTopic("orders"));
  expect(createPartitions(small, more(requestPartitionsMax)).records).toHaveLength(requestPartitionsMax - 1);
  let full = small;
  for (let at = 0; at < 9; at += 1)
    full = withTopics(full, 10 + at, newTopic(`big${at}`, { partitionCount: topicPartitionsMax }));
  full = withTopics(full, 30, newTopic("rest", { partitionCount: 9_000 }));
  const left = partitionsMax - full.partitionCount;
  expect(createPartitions(full, more(1 + left)).records).toHaveLength(left);
  expect(rejection(() => createPartitions(full, more(2 + left)))).toEqual([
    "POLICY_VIOLATION",
    "orders: the cluster would have 100001 partitions, the limit is 100000",
  ]);
});

const entries = (list: Record<string, string>) => new Map(Object.entries(list));

test("a configuration changes key by key, and the rest of it stays", () => {
  const image = withTopics(
    clusterOf(0),
    1,
    newTopic("orders", { config: entries({ "retention.ms": "5s", "segment.ms": "1m" }) }),
  );
  const { records } = alterConfigs(
    image,
    configChange("orders", { set: entries({ "retention.ms": "7s" }), unset: ["segment.ms"] }),
  );
  expect(records).toEqual([
    { kind: "topic-config", topicId: orders, key: "retention.ms", value: "7000" },
    { kind: "topic-config", topicId: orders, key: "segment.ms", value: undefined },
  ]);
  expect(topicConfigOf(replayAll(image, records), orders)).toMatchObject({
    "retention.ms": 7000,
    "segment.ms": 604_800_000,
  });
});

test("an unchanged config writes no record", () => {
  const image = withTopics(clusterOf(0), 1, newTopic("orders", { config: entries({ "retention.ms": "5000" }) }));
  const change = configChange("orders", {
    set: entries({ "retention.ms": "5s" }),
    unset: ["segment.ms", "segment.ms"],
  });
  expect(alterConfigs(image, change).records).toEqual([]);
});

test("lowering min ISR clears the ELR in the same entry", () => {
  const two = withTopics(clusterOf(1, 2), 1, newTopic("orders"));
  const one = withPartition(two, 0, { inSyncReplicas: [1], eligibleReplicas: [2] });
  const { records } = alterConfigs(one, configChange("orders", { set: entries({ "min.insync.replicas": "1" }) }));
  expect(records.map(({ kind }) => kind)).toEqual(["topic-config", "partition-change"]);
  expect(partitionStates(replayAll(one, records))).toEqual([{ replicas: [1, 2], leader: 1, leaderEpoch: 1, isr: [1] }]);
});

test("enabling unclean election elects a leader for an offline partition", () => {
  const two = withBroker(withTopics(clusterOf(1, 2), 1, newTopic("orders")), 1, { isFenced: true });
  const offline = withPartition(two, 0, { inSyncReplicas: [], eligibleReplicas: [1], leader: undefined });
  const { records } = alterConfigs(
    offline,
    configChange("orders", { set: entries({ "unclean.leader.election.enable": "true" }) }),
  );
  expect(partitionStates(replayAll(offline, records))).toEqual([
    { replicas: [1, 2], leader: 2, leaderEpoch: 2, isr: [2], elr: [1] },
  ]);
});

test("an invalid change reports all problems and changes nothing", () => {
  const change = configChange("orders", {
    set: entries({ "segment.ms": "0", "retention.ms": "1", retention: "1" }),
    unset: ["retention.ms", "seconds", "__proto__"],
  });
  const [code, message] = rejection(() => alterConfigs(cluster, change));
  expect(code).toBe("INVALID_CONFIG");
  expect(message).toContain(
    '"retention.ms" is both set and unset; "seconds" is not a topic configuration; "__proto__" is not',
  );
  expect(message).toContain("segment.ms must be between 1 and 9007199254740991, not 0");
  expect(message).toContain('"retention" is not a topic configuration; valid keys are');
});

test("altering an unknown topic fails, and validateOnly writes nothing", () => {
  expect(rejection(() => alterConfigs(cluster, configChange("none")))[0]).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  const change = configChange("orders", { set: entries({ "retention.ms": "1" }), validateOnly: true });
  expect(alterConfigs(cluster, change).records).toEqual([]);
  expect(rejection(() => alterConfigs(cluster, { ...change, set: entries({ "retention.ms": "x" }) }))[0]).toBe(
    "INVALID_CONFIG",
  );
});

test("blocks of producer ids follow one another without a gap or an overlap", () => {
  let image = cluster;
  const blocks = [1, 2, 3].map(() => {
    const { records, response } = allocateProducerIds(image);
    image = replayAll(image, records);
    return response;
  });
  expect(blocks).toEqual(
    [0, 1, 2].map((block) => ({ first: block * producerIdBlockLength, count: producerIdBlockLength })),
  );
});

test("producer ids do not wrap around", () => {
  const last = replayAll(cluster, [{ kind: "producer-ids", nextProducerId: Number.MAX_SAFE_INTEGER - 5 }]);
  expect(rejection(() => allocateProducerIds(last))[0]).toBe("POLICY_VIOLATION");
});

test("a cluster is given its id once", () => {
  expect(initCluster(cluster, uuidOf(5)).records).toEqual([]);
  expect(initCluster({ ...cluster, clusterId: undefined }, uuidOf(5)).records).toEqual([
    { kind: "cluster", clusterId: uuidOf(5) },
  ]);
});

test("a broker that confirms a topic's deletion is removed from its holders, once", () => {
  const removed = replayAll(cluster, deleteTopics(cluster, [{ name: "orders" }, { name: "payments" }]).records);
  const [holder, ...others] = removed.removedTopics.get(orders)!;
  const { records } = confirmRemoval(removed, holder!, [orders, orders, topicIdOf(77)]);
  expect(records).toEqual([{ kind: "removed-topic", topicId: orders, holders: others }]);
  const after = replayAll(removed, records);
  expect(confirmRemoval(after, holder!, [orders]).records).toEqual([]);
  expect(after.removedTopics.get(payments)).toEqual(removed.removedTopics.get(payments));
});
