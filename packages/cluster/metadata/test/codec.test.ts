// Record encoding: round trips and rejection of invalid input.

import { ClusterError, InvariantError } from "@varve/model";
import { encodeMetadataRecord } from "@varve/proto";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  decodeRecord,
  decodeRecords,
  encodeRecord,
  encodeRecords,
  type MetadataRecord,
  RecordListWriter,
} from "../src/index.ts";
import { brokerRecord, histories, partitionState, topicIdOf, uuidOf } from "./random-records.ts";

const id = new Uint8Array(16).fill(7);

test("every kind of record round-trips, with ids as text", () => {
  const records: readonly MetadataRecord[] = [
    { kind: "cluster", clusterId: uuidOf(1) },
    brokerRecord(0, 2 ** 53 - 1, { clusterAddress: "10.0.0.1:7071", rack: "a", host: "m1", isFenced: true }),
    brokerRecord(1, 1, { addresses: ["127.0.0.1:7070", "10.0.0.1:9092"], isDraining: true }),
    { kind: "remove-broker", brokerId: 1 },
    { kind: "broker-epochs", lastBrokerEpoch: 2 ** 53 - 1 },
    { kind: "topic", topicId: topicIdOf(3), name: "orders" },
    {
      kind: "partition",
      topicId: topicIdOf(3),
      partition: 2 ** 31 - 1,
      ...partitionState([2, 0, 1, 3], {
        inSyncReplicas: [0, 2],
        targetReplicas: [3, 0],
        addingReplicas: [3],
        leaderEpoch: 5,
      }),
    },
    {
      kind: "partition-change",
      topicId: topicIdOf(3),
      partition: 0,
      ...partitionState([2, 0, 1], {
        inSyncReplicas: [],
        eligibleReplicas: [1, 2],
        lostReplicas: [0],
        leader: undefined,
        partitionEpoch: 10,
      }),
    },
    { kind: "remove-topic", topicId: topicIdOf(3) },
    { kind: "removed-topic", topicId: topicIdOf(3), holders: [2, 0] },
    { kind: "removed-topic", topicId: topicIdOf(3), holders: [] },
    { kind: "topic-config", topicId: topicIdOf(3), key: "cleanup.policy", value: "" },
    { kind: "topic-config", topicId: topicIdOf(3), key: "retention.ms", value: undefined },
    { kind: "producer-ids", nextProducerId: 1000 },
  ];
  for (const record of records) expect(decodeRecord(encodeRecord(record))).toEqual(record);
  expect([...decodeRecords(encodeRecords(records))]).toEqual(records);
});

test("record lists concatenate, and take resets the writer", async () => {
  await fc.assert(
    fc.property(histories, histories, (some, others) => {
      const writer = new RecordListWriter();
      const parts = [some, others].map((records) => {
        for (const record of records) writer.add(record);
        const length = writer.byteLength;
        const list = writer.take();
        expect(list.length).toBe(length);
        return list;
      });
      const joined = Uint8Array.from(parts.flatMap((part) => [...part]));
      expect([...decodeRecords(joined)]).toEqual([...some, ...others]);
    }),
    { numRuns: 30 },
  );
});

const broker = { brokerId: 1, incarnation: id, epoch: 1, addresses: ["a:1"], directoryId: id };
const partition = {
  topicId: id,
  partition: 0,
  replicas: [1, 2],
  inSyncReplicas: [1],
  leaderId: 1,
  leaderEpoch: 0,
  partitionEpoch: 0,
};

test.each([
  ["a cluster id that is no UUID", { cluster: { clusterId: "orders" } }, "cluster_id"],
  ["an incarnation of 15 bytes", { broker: { ...broker, incarnation: id.subarray(1) } }, "16 bytes"],
  ["a negative broker id", { broker: { ...broker, brokerId: -1 } }, "broker_id"],
  ["broker epoch 0", { broker: { ...broker, epoch: 0 } }, "epoch"],
  ["an epoch over 2^53", { broker: { ...broker, epoch: 2 ** 60 } }, "epoch"],
  ["a broker without addresses", { broker: { ...broker, addresses: [] } }, "addresses must have 1 to 8 entries, not 0"],
  [
    "nine listeners",
    { broker: { ...broker, addresses: Array(9).fill("a:1") } },
    "addresses must have 1 to 8 entries, not 9",
  ],
  ["an address of 300 characters", { broker: { ...broker, addresses: ["a".repeat(300)] } }, "addresses has 300"],
  [
    "an address for nodes of 300 characters",
    { broker: { ...broker, clusterAddress: "a".repeat(300) } },
    "cluster_address",
  ],
  ["a rack of 256 characters", { broker: { ...broker, rack: "r".repeat(256) } }, "rack"],
  ["a host of 256 characters", { broker: { ...broker, host: "h".repeat(256) } }, "host"],
  ["a directory without an id", { broker: { ...broker, directoryId: new Uint8Array() } }, "16 bytes"],
  ["broker epochs up to 0", { brokerEpochs: { lastBrokerEpoch: 0 } }, "last_broker_epoch"],
  ["a topic id of no bytes", { topic: { topicId: new Uint8Array(), name: "orders" } }, "16 bytes"],
  ["a topic named ..", { topic: { topicId: id, name: ".." } }, "reserved"],
  ["a partition below 0", { partition: { ...partition, partition: -1 } }, "partition"],
  ["a partition without replicas", { partition: { ...partition, replicas: [] } }, "replicas are empty"],
  ["a replica named twice", { partition: { ...partition, replicas: [1, 1] } }, "twice"],
  ["a leader with an empty ISR", { partition: { ...partition, inSyncReplicas: [] } }, "leader_id 1"],
  ["a stranger in sync", { partition: { ...partition, inSyncReplicas: [3] } }, "not among replicas"],
  ["a leader that is not in sync", { partition: { ...partition, leaderId: 2 } }, "leader_id 2"],
  ["a negative leader epoch", { partition: { ...partition, leaderEpoch: -1 } }, "leader_epoch"],
  ["a changed partition without replicas", { partitionChange: { ...partition, replicas: [] } }, "replicas are empty"],
  [
    "a stranger that is eligible",
    { partition: { ...partition, eligibleReplicas: [3] } },
    "eligible_replicas 3 is not among replicas",
  ],
  [
    "a replica in sync that is eligible too",
    { partition: { ...partition, eligibleReplicas: [1] } },
    "eligible_replicas 1 is in sync",
  ],
  [
    "a target that is no replica",
    { partition: { ...partition, targetReplicas: [3] } },
    "target_replicas 3 is not among replicas",
  ],
  [
    "a lost replica that is none",
    { partition: { ...partition, lostReplicas: [9] } },
    "lost_replicas 9 is not among replicas",
  ],
  [
    "an added replica that is no target",
    { partition: { ...partition, addingReplicas: [2] } },
    "adding_replicas 2 is not among target",
  ],
  [
    "a configuration value of 5,000 characters",
    { topicConfig: { topicId: id, key: "k", value: "v".repeat(5000) } },
    "value",
  ],
  ["a holder named twice", { removedTopic: { topicId: id, holders: [1, 1] } }, "twice"],
  ["next producer id 0", { producerIds: { nextProducerId: 0 } }, "next_producer_id"],
] as const)("rejects %s", (_, message, named) => {
  const bytes = encodeMetadataRecord(message);
  expect(() => decodeRecord(bytes)).toThrow(InvariantError);
  expect(() => decodeRecord(bytes)).toThrow(named);
});

test.each<[string, MetadataRecord, string]>([
  [
    "a partition before its first epoch",
    { kind: "partition", topicId: topicIdOf(3), partition: 0, ...partitionState([1], { leaderEpoch: -1 }) },
    "leader_epoch",
  ],
  [
    "a leader that is not in sync",
    { kind: "partition-change", topicId: topicIdOf(3), partition: 0, ...partitionState([1, 2], { leader: 3 }) },
    "leader_id 3",
  ],
  ["a broker without addresses", brokerRecord(1, 1, { addresses: [] }), "addresses"],
  ["a cluster id that is no UUID", { kind: "cluster", clusterId: "orders" }, "cluster_id"],
  ["a topic named ..", { kind: "topic", topicId: topicIdOf(3), name: ".." }, "reserved"],
])("does not encode what it would reject when decoding: %s", (_, record, named) => {
  expect(() => encodeRecord(record)).toThrow(InvariantError);
  expect(() => encodeRecord(record)).toThrow(named);
});

test("an unknown record kind is reported as unsupported, not corrupt", () => {
  const fieldNumber99 = Uint8Array.from([0x9a, 0x06, 0x02, 0x08, 0x01]);
  expect(() => decodeRecord(fieldNumber99)).toThrow(expect.objectContaining({ code: "UNSUPPORTED_VERSION" }));
  expect(() => decodeRecord(fieldNumber99)).toThrow(ClusterError);
});

test("truncated or mutated bytes yield records or an error", async () => {
  await fc.assert(
    fc.property(histories, fc.nat(), fc.nat(255), fc.boolean(), (records, at, value, isCut) => {
      const list = encodeRecords(records);
      if (list.length === 0) return;
      const corrupt = isCut ? list.slice(0, at % list.length) : list.with(at % list.length, value);
      try {
        for (const record of decodeRecords(corrupt)) encodeRecord(record);
      } catch (error) {
        if (
          !(error instanceof InvariantError || (error instanceof ClusterError && error.code === "UNSUPPORTED_VERSION"))
        )
          throw error;
      }
    }),
    { numRuns: 300 },
  );
});
