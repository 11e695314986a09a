// What each record does to the image, what no record may do, and that a snapshot rebuilds the image.

import { InvariantError } from "@varve/model";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  defaultTopicConfig,
  effectiveMinInSync,
  emptyImage,
  type MetadataImage,
  type MetadataRecord,
  replay,
  replayAll,
  snapshotLength,
  snapshotRecords,
  topicByName,
  topicConfigOf,
} from "../src/index.ts";
import { brokerRecord, histories, partitionState, topicIdOf, uuidOf } from "./random-records.ts";

const orders = topicIdOf(1);
const state0 = partitionState([1, 2], { leaderEpoch: 3, partitionEpoch: 4 });
const partition0 = { kind: "partition", topicId: orders, partition: 0, ...state0 } as const;
/** The partition's state after broker 1 has left the ISR and broker 2 has become the leader. */
const state1 = partitionState([1, 2], {
  inSyncReplicas: [2],
  eligibleReplicas: [1],
  leader: 2,
  leaderEpoch: 4,
  partitionEpoch: 5,
});
const change = { kind: "partition-change", topicId: orders, partition: 0, ...state1 } as const;
const base: readonly MetadataRecord[] = [
  { kind: "cluster", clusterId: uuidOf(99) },
  brokerRecord(1, 7),
  { kind: "topic", topicId: orders, name: "orders.eu" },
  partition0,
  { kind: "producer-ids", nextProducerId: 1000 },
];
const image = replayAll(emptyImage, base);

test("records make the cluster, its brokers, its topics by id and by name, and its partitions", () => {
  expect(image.clusterId).toBe(uuidOf(99));
  const { kind: _, brokerId: id, ...broker } = brokerRecord(1, 7);
  expect([...image.brokers.values()]).toEqual([{ id, ...broker }]);
  expect(image.lastBrokerEpoch).toBe(7);
  expect(topicByName(image, "orders.eu")?.topicId).toBe(orders);
  expect(topicByName(image, "orders")).toBeUndefined();
  expect(image.collidingNames.get("orders_eu")).toBe("orders.eu");
  expect(image.topics.get(orders)?.partitions.get(0)).toEqual(state0);
  expect(image.partitionCount).toBe(1);
  expect(image.nextProducerId).toBe(1000);
});

test("a changed partition is what the record says, and the image before it stays as it was", () => {
  expect(replay(image, change).topics.get(orders)?.partitions.get(0)).toEqual(state1);
  expect(image.topics.get(orders)?.partitions.get(0)?.leader).toBe(1);
});

test("a broker is fenced and drained within its epoch, and its place is free when it is removed", () => {
  const fenced = replay(image, brokerRecord(1, 7, { isFenced: true, isDraining: true }));
  expect(fenced.brokers.get(1)).toMatchObject({ epoch: 7, isFenced: true, isDraining: true });
  const removed = replay(fenced, { kind: "remove-broker", brokerId: 1 });
  expect([removed.brokers.size, removed.lastBrokerEpoch]).toEqual([0, 7]);
});

test("the epoch of a removed broker stays taken, in a snapshot too", () => {
  const removed = replay(image, { kind: "remove-broker", brokerId: 1 });
  const rebuilt = replayAll(emptyImage, snapshotRecords(removed));
  expect(rebuilt.lastBrokerEpoch).toBe(7);
  expect(() => replay(rebuilt, brokerRecord(2, 7))).toThrow("epoch 7 follows 7");
});

test("min ISR is capped at the replica count, excluding adding replicas", () => {
  const of = (replicas: readonly number[], rest = {}) => effectiveMinInSync(2, partitionState(replicas, rest));
  expect([of([1]), of([1, 2]), of([1, 2, 3])]).toEqual([1, 2, 2]);
  expect(of([1, 2, 3], { targetReplicas: [1, 2, 3], addingReplicas: [2, 3] })).toBe(1);
});

test("removing a topic frees its name, partitions and collision entry", () => {
  const after = replay(image, { kind: "remove-topic", topicId: orders });
  expect([after.topics.size, after.topicIds.size, after.collidingNames.size, after.partitionCount]).toEqual([
    0, 0, 0, 0,
  ]);
});

test("topic configs override the defaults until unset", () => {
  expect(topicConfigOf(image, orders)).toBe(defaultTopicConfig);
  const set = replay(image, { kind: "topic-config", topicId: orders, key: "retention.ms", value: "5000" });
  expect(topicConfigOf(set, orders)).toEqual({ ...defaultTopicConfig, "retention.ms": 5000 });
  const unset = replay(set, { kind: "topic-config", topicId: orders, key: "retention.ms", value: undefined });
  expect(topicConfigOf(unset, orders)).toBe(defaultTopicConfig);
  expect(topicConfigOf(image, topicIdOf(2))).toBe(defaultTopicConfig);
});

const impossible: readonly (readonly [string, MetadataRecord])[] = [
  ["a second cluster id", { kind: "cluster", clusterId: uuidOf(98) }],
  ["a broker epoch that does not rise", brokerRecord(2, 7)],
  ["another incarnation in the same broker epoch", brokerRecord(1, 7, { incarnation: uuidOf(51) })],
  ["the removal of no broker", { kind: "remove-broker", brokerId: 2 }],
  ["broker epochs that are taken", { kind: "broker-epochs", lastBrokerEpoch: 7 }],
  ["a topic id that is taken", { kind: "topic", topicId: orders, name: "payments" }],
  ["a topic name that is taken", { kind: "topic", topicId: topicIdOf(2), name: "orders.eu" }],
  ["a partition of no topic", { ...partition0, topicId: topicIdOf(2) }],
  ["a partition that leaves a gap", { ...partition0, partition: 2 }],
  ["a partition that exists", partition0],
  ["a change of no topic", { ...change, topicId: topicIdOf(2) }],
  ["a change of no partition", { ...change, partition: 1 }],
  ["a partition epoch that does not rise by one", { ...change, partitionEpoch: 6 }],
  ["a leader epoch that falls", { ...change, leaderEpoch: 2 }],
  ["another leader in the same epoch", { ...change, leaderEpoch: 3 }],
  ["a stranger in sync", { ...change, inSyncReplicas: [2, 3] }],
  ["a stranger that is eligible", { ...change, eligibleReplicas: [3] }],
  ["a replica that is in sync and eligible", { ...change, eligibleReplicas: [2] }],
  ["a target that is no replica", { ...change, targetReplicas: [3] }],
  ["an added replica that is no replica", { ...change, targetReplicas: [2], addingReplicas: [3] }],
  ["an added replica without a reassignment", { ...change, addingReplicas: [1] }],
  ["a leader that is not in sync", { ...change, leader: 1 }],
  ["the removal of no topic", { kind: "remove-topic", topicId: topicIdOf(2) }],
  ["the configuration of no topic", { kind: "topic-config", topicId: topicIdOf(2), key: "retention.ms", value: "1" }],
  ["an unknown configuration key", { kind: "topic-config", topicId: orders, key: "__proto__", value: "1" }],
  ["a configuration value out of bounds", { kind: "topic-config", topicId: orders, key: "segment.ms", value: "0" }],
  ["a next producer id that does not rise", { kind: "producer-ids", nextProducerId: 1000 }],
];

test.each(impossible)("rejects %s, and leaves the image unchanged", (_, record) => {
  const before = [...snapshotRecords(image)];
  expect(() => replay(image, record)).toThrow(InvariantError);
  expect([...snapshotRecords(image)]).toEqual(before);
});

const numbers = ({ clusterId, partitionCount, replicaCount, lastBrokerEpoch, nextProducerId }: MetadataImage) => ({
  clusterId,
  partitionCount,
  replicaCount,
  lastBrokerEpoch,
  nextProducerId,
});

test("a snapshot rebuilds its image, and does not depend on the history", async () => {
  await fc.assert(
    fc.property(histories, (records) => {
      const made = replayAll(emptyImage, records);
      const snapshot = [...snapshotRecords(made)];
      const rebuilt = replayAll(emptyImage, snapshot);
      expect(rebuilt.brokers).toEqual(made.brokers);
      expect(rebuilt.topics).toEqual(made.topics);
      expect(rebuilt.topicIds).toEqual(made.topicIds);
      expect(rebuilt.collidingNames).toEqual(made.collidingNames);
      expect(numbers(rebuilt)).toEqual(numbers(made));
      expect([...snapshotRecords(rebuilt)]).toEqual(snapshot);
      const uncounted = snapshot.filter(({ kind }) => kind === "topic-config" || kind === "partition-change").length;
      expect(snapshotLength(made)).toBeGreaterThanOrEqual(snapshot.length - uncounted);
    }),
    { numRuns: 200 },
  );
});

test("after any history the counts and the index of names agree with the topics", async () => {
  await fc.assert(
    fc.property(histories, (records) => {
      const made = replayAll(emptyImage, records);
      const topics = [...made.topics.values()];
      const states = topics.flatMap(({ partitions }) => [...partitions.values()]);
      expect(made.partitionCount).toBe(states.length);
      expect(made.replicaCount).toBe(states.reduce((sum, { replicas }) => sum + replicas.length, 0));
      expect([...made.topicIds].map(([name, id]) => made.topics.get(id)?.name === name)).toEqual(
        topics.map(() => true),
      );
      for (const { partitions } of topics) expect([...partitions.keys()]).toEqual([...Array(partitions.size).keys()]);
    }),
    { numRuns: 100 },
  );
});

test("a removed topic is tracked until all its holders confirm the deletion", () => {
  const removed = replay(image, { kind: "remove-topic", topicId: orders });
  expect(removed.topics.has(orders)).toBe(false);
  expect([...removed.removedTopics]).toEqual([[orders, [1, 2]]]);
  const half = replay(removed, { kind: "removed-topic", topicId: orders, holders: [2] });
  expect([...half.removedTopics]).toEqual([[orders, [2]]]);
  const gone = replay(half, { kind: "removed-topic", topicId: orders, holders: [] });
  expect(gone.removedTopics.size).toBe(0);
});

test("deletion also waits for registered former replicas, even after a snapshot", () => {
  const move = (replicas: readonly number[], epoch: number) =>
    ({ ...change, ...partitionState(replicas, { leaderEpoch: epoch, partitionEpoch: epoch }) }) as const;
  const others = [brokerRecord(2, 8), brokerRecord(3, 9), brokerRecord(4, 10)];
  const moved = replayAll(image, [...others, move([3, 4], 5), move([4, 1], 6), { kind: "remove-broker", brokerId: 3 }]);
  expect([...moved.topics.get(orders)!.formerReplicas]).toEqual([[0, [2, 3]]]);
  const rebuilt = replayAll(emptyImage, snapshotRecords(moved));
  expect(rebuilt.topics).toEqual(moved.topics);
  for (const one of [moved, rebuilt]) {
    expect([...replay(one, { kind: "remove-topic", topicId: orders }).removedTopics]).toEqual([[orders, [1, 2, 4]]]);
  }
  const back = replay(moved, move([2, 3], 7)).topics.get(orders)!;
  expect([...back.formerReplicas]).toEqual([[0, [1, 4]]]);
});

test("removing a broker drops its pending deletions", () => {
  const removed = replayAll(image, [brokerRecord(2, 8), { kind: "remove-topic", topicId: orders }]);
  const one = replay(removed, { kind: "remove-broker", brokerId: 2 });
  expect([...one.removedTopics]).toEqual([[orders, [1]]]);
  expect(replay(one, { kind: "remove-broker", brokerId: 1 }).removedTopics.size).toBe(0);
});

test("a topic that exists cannot be called removed", () => {
  expect(() => replay(image, { kind: "removed-topic", topicId: orders, holders: [1] })).toThrow(InvariantError);
});
