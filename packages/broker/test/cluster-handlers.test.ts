// Request handlers in a multi-broker cluster.

import type { MetadataRecord, PartitionRecord } from "@varve/metadata";
import { ClusterError, toOffset } from "@varve/model";
import { describe, expect, test } from "vitest";
import type { BrokerContext } from "../src/context.ts";
import { removeBroker } from "../src/handlers/remove-broker.ts";
import { describeCluster } from "../src/handlers/topics.ts";
import { namedPartitionsMax } from "../src/health/cluster-health.ts";
import {
  batchOf,
  machine,
  orders,
  ordersPartition,
  partitionRecord,
  type Rig,
  signal,
  topicId,
  topicRecords,
  withBroker,
} from "./broker-rig.ts";
import { brokerRecord, FakeController } from "./fake-controller.ts";

const [ordersTopic] = topicRecords();

/** Brokers 2 and 3 beside this one, and partitions of `orders`. */
function inCluster(
  partitions: readonly Partial<PartitionRecord>[],
  script: (rig: Rig) => Promise<void>,
): Promise<void> {
  const others = [2, 3].map((id) =>
    brokerRecord(id, { epoch: id, rack: `rack-${id}`, addresses: [`broker-${id}:7070`, `outside-${id}:7070`] }),
  );
  const records = partitions.map((changes, partition) => partitionRecord({ partition, ...changes }));
  return withBroker(machine(), new FakeController([...others, ordersTopic!, ...records]), script);
}

const changed = (changes: Partial<PartitionRecord>): MetadataRecord => ({
  ...partitionRecord(changes),
  kind: "partition-change",
});
const written = (acks: "leader" | "all", partition = 0) => ({
  acks,
  timeoutMs: 1_000,
  entries: [{ id: { topicId: orders, partition }, leaderEpoch: undefined, batch: batchOf(["a", "b"]) }],
});
const read = (from: number, maxWaitMs = 0, partition = 0) => ({
  maxWaitMs,
  minBytes: 1,
  maxBytes: 1_000_000,
  entries: [{ id: { topicId: orders, partition }, from: toOffset(from), maxBytes: 1_000_000, leaderEpoch: undefined }],
});

describe("the brokers of a cluster", () => {
  test("are described by the addresses of the listener that is asked, without those that are fenced or do not have it", () =>
    inCluster([], async ({ broker, commit }) => {
      const addresses = async (listener: number) =>
        (await broker.api(listener).describeCluster(signal)).brokers.map(({ address }) => address);
      expect(await addresses(0)).toEqual(["broker-1:7070", "broker-2:7070", "broker-3:7070"]);
      expect(await addresses(1)).toEqual(["outside-2:7070", "outside-3:7070"]);
      await commit(brokerRecord(2, { epoch: 2, isFenced: true }));
      expect(await addresses(0)).toEqual(["broker-1:7070", "broker-3:7070"]);
      expect(await broker.api(0).describeCluster(signal)).toMatchObject({ controllerId: 1 });
    }));

  test("distinguish a partition on another broker from an unknown one", () =>
    inCluster([{ replicas: [2, 3] }], async ({ broker }) => {
      const unknown = { topicId: topicId(99), partition: 0 };
      const entries = [ordersPartition, { topicId: orders, partition: 7 }, unknown].map((id) => ({
        id,
        from: toOffset(0),
        maxBytes: 1,
        leaderEpoch: undefined,
      }));
      expect(await broker.api(0).fetch({ ...read(0), entries }, signal)).toMatchObject([
        { failure: { code: "NOT_LEADER_OR_FOLLOWER", message: expect.stringContaining("leader: 2") } },
        { failure: { code: "UNKNOWN_TOPIC_OR_PARTITION" } },
        { failure: { code: "UNKNOWN_TOPIC_ID" } },
      ]);
      expect(broker.partitionCount).toBe(0);
    }));
});

describe("a new leader with no follower reports yet", () => {
  /** It took over two records, of which it does not know that they are committed. */
  const takenOver = (script: (rig: Rig) => Promise<void>) =>
    inCluster([{ replicas: [1, 2, 3], inSyncReplicas: [1] }], async (rig) => {
      expect(await rig.broker.api(0).produce(written("leader"), signal)).toMatchObject([
        { kind: "stored", baseOffset: 0 },
      ]);
      await rig.commit(changed({ replicas: [1, 2, 3], inSyncReplicas: [1], leaderEpoch: 1, partitionEpoch: 1 }));
      await script(rig);
    });

  test("makes a fetch above the high watermark wait, and rejects one past the log end", () =>
    takenOver(async ({ broker, sleep }) => {
      let hasResponded = false;
      const waiting = broker.api(0).fetch(read(2, 5_000), signal);
      void waiting.then(() => {
        hasResponded = true;
      });
      await sleep(4_000);
      expect(hasResponded).toBe(false);
      expect(await waiting).toMatchObject([{ kind: "batches", byteLength: 0 }]);
      expect(await broker.api(0).fetch(read(3), signal)).toMatchObject([{ failure: { code: "OFFSET_OUT_OF_RANGE" } }]);
    }));

  test("withholds the end offset and rejects deleting up to it", () =>
    takenOver(async ({ broker }) => {
      const api = broker.api(0);
      const at = (position: { kind: "earliest" } | { kind: "latest" } | { kind: "timestamp"; timestampMs: number }) =>
        api.listOffsets([{ id: ordersPartition, position, leaderEpoch: undefined }], signal);
      expect(await at({ kind: "earliest" })).toMatchObject([{ value: { offset: 0 } }]);
      expect(await at({ kind: "latest" })).toMatchObject([{ failure: { code: "OFFSET_NOT_AVAILABLE" } }]);
      expect(await at({ kind: "timestamp", timestampMs: 1 })).toMatchObject([
        { failure: { code: "OFFSET_NOT_AVAILABLE" } },
      ]);
      for (const before of [undefined, toOffset(2)]) {
        expect(await api.deleteRecords([{ id: ordersPartition, before }], signal)).toMatchObject([
          { failure: { code: "OFFSET_NOT_AVAILABLE" } },
        ]);
      }
      expect(await api.deleteRecords([{ id: ordersPartition, before: toOffset(3) }], signal)).toMatchObject([
        { failure: { code: "OFFSET_OUT_OF_RANGE" } },
      ]);
    }));

  test("appends nothing that it could not commit", () =>
    takenOver(async ({ broker, logs }) => {
      expect(await broker.api(0).produce(written("all"), signal)).toMatchObject([
        { failure: { code: "NOT_ENOUGH_REPLICAS" } },
      ]);
      expect(logs.get(ordersPartition)!.logEnd).toBe(2);
    }));
});

test("a replica that was moved away goes with its log, and comes back empty", () =>
  inCluster([{}], async ({ broker, logs, commit, sleep }) => {
    await broker.api(0).produce(written("all"), signal);
    const waiting = broker.api(0).fetch(read(2, 60_000), signal);
    await commit(changed({ replicas: [2], leaderEpoch: 1, partitionEpoch: 1 }));
    expect(await waiting).toMatchObject([{ failure: { code: "NOT_LEADER_OR_FOLLOWER" } }]);
    expect([...logs.logs()]).toEqual([]);
    await commit(changed({ leaderEpoch: 2, partitionEpoch: 2 }));
    await sleep(100);
    expect(logs.get(ordersPartition)).toMatchObject({ logStart: 0, logEnd: 0 });
    expect(await broker.api(0).produce(written("all"), signal)).toMatchObject([{ baseOffset: 0 }]);
  }));

describe("a decommissioned broker", () => {
  test("is gone from the local metadata when the removal returns", () =>
    inCluster([], async ({ broker, controller }) => {
      controller.api.removeBroker = async (brokerId) => controller.commit({ kind: "remove-broker", brokerId });
      controller.api.removeController = async () => false;
      await broker.api(0).removeBroker(3, signal);
      expect([...broker.image.brokers.keys()]).toEqual([1, 2]);
    }));

  test("also leaves the quorum, even when retrying a partial removal", () =>
    inCluster([], async ({ broker, controller }) => {
      const asked: string[] = [];
      let isController = true;
      const link = {
        removeBroker: async (brokerId: number) => {
          asked.push(`broker ${brokerId}`);
          controller.commit({ kind: "remove-broker", brokerId });
        },
        removeController: async (nodeId: number) => {
          asked.push(`controller ${nodeId}`);
          if (asked.length === 2) throw new ClusterError("REQUEST_TIMED_OUT", "the response was lost");
          const wasController = isController;
          isController = false;
          return wasController;
        },
      };
      const context = { link, metadata: broker } as unknown as BrokerContext;
      await expect(removeBroker(context, 3, signal)).rejects.toThrow("the response was lost");
      await removeBroker(context, 3, signal);
      expect(asked).toEqual(["broker 3", "controller 3", "controller 3"]);
    }));
});

test("only a Kafka listener omits a silent broker, and only once it leads nothing", () =>
  inCluster([{ replicas: [2, 3], inSyncReplicas: [3], leader: 3 }], async ({ broker, commit }) => {
    const listeners = [{ name: "kafka", protocol: "kafka", security: "plaintext", address: "host:9092" }];
    for (const id of [2, 3]) await commit({ ...brokerRecord(id, { epoch: id }), listeners });
    const listed = (listener: number | string, silent: number[]) => {
      const context = {
        link: {},
        nodeId: 1,
        view: {},
        metadata: broker,
        silentBrokers: () => silent,
      } as unknown as BrokerContext;
      return describeCluster(context, listener).brokers.map(({ id }) => id);
    };
    expect(listed("kafka", [])).toEqual([2, 3]);
    expect(listed("kafka", [2, 3])).toEqual([3]);
    expect(listed(0, [2, 3])).toEqual([1, 2, 3]);
  }));

test("health lists all brokers, counts unhealthy partitions and names the first 100", () => {
  const partitions: Partial<PartitionRecord>[] = [
    {},
    { replicas: [2, 3], inSyncReplicas: [] },
    { replicas: [2, 3], inSyncReplicas: [3], leader: 3 },
    { replicas: [1, 2, 3], inSyncReplicas: [2, 3], leader: 3 },
    ...Array.from({ length: namedPartitionsMax }, () => ({ replicas: [3, 2, 1], inSyncReplicas: [3, 2] })),
  ];
  return inCluster(partitions, async ({ broker, commit }) => {
    await commit(brokerRecord(2, { epoch: 2, isFenced: true, rack: "rack-2" }));
    const { brokers, underReplicated, ...health } = await broker.api(0).describeHealth(signal);
    const named = (...found: number[]) => ({
      count: found.length,
      first: found.map((partition) => ({ topicName: "orders", id: { topicId: orders, partition } })),
    });
    expect(health).toMatchObject({
      controllerId: 1,
      partitionCount: partitions.length,
      leaderless: named(1),
      belowMinInSync: named(1, 2),
    });
    expect(underReplicated.count).toBe(partitions.length - 1);
    expect(underReplicated.first.map(({ id }) => id.partition)).toEqual(
      Array.from({ length: namedPartitionsMax }, (_, at) => at + 1),
    );
    expect(brokers[1]).toEqual({
      id: 2,
      address: "broker-2:7070",
      epoch: 2,
      rack: "rack-2",
      host: "",
      isFenced: true,
      isDraining: false,
    });
    expect(brokers.map(({ id }) => id)).toEqual([1, 2, 3]);
  });
});
