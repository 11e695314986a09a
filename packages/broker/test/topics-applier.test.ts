// Creating and deleting local logs to match the metadata.

import { ClusterError, type TopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { concurrentCreationsMax, concurrentRemovalsMax } from "../src/appliers/local-replicas.ts";
import { RemovalReports, reportedTopicsMax, reportIntervalMs } from "../src/appliers/removal-reports.ts";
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
import { clusterId, FakeController } from "./fake-controller.ts";

const written = (epoch: number | undefined) => ({
  acks: "all" as const,
  timeoutMs: 1_000,
  entries: [{ id: ordersPartition, leaderEpoch: epoch, batch: batchOf(["a"]) }],
});

test("partitions added to a topic get a leadership too", () =>
  withBroker(machine(), new FakeController(topicRecords()), async ({ broker, commit }) => {
    const [, , second] = topicRecords(orders, "orders", 2);
    await commit(second!);
    expect(broker.partitionCount).toBe(2);
  }));

test("a new leader epoch ends the one before it", () =>
  withBroker(machine(), new FakeController(topicRecords()), async ({ broker, commit }) => {
    await commit({ ...partitionRecord({ leaderEpoch: 4, partitionEpoch: 1 }), kind: "partition-change" });
    expect(await broker.api(0).produce(written(0), signal)).toMatchObject([
      { failure: { code: "FENCED_LEADER_EPOCH" } },
    ]);
    expect(await broker.api(0).produce(written(4), signal)).toMatchObject([{ kind: "stored" }]);
  }));

test("the logs of a removed topic are deleted, and the controller is told", () =>
  withBroker(machine(), new FakeController(topicRecords()), async ({ broker, controller, commit, logs, sleep }) => {
    await commit({ kind: "remove-topic", topicId: orders });
    await sleep(100);
    expect([...logs.logs()]).toEqual([]);
    expect(controller.confirmed).toEqual([orders]);
    expect(await broker.api(0).produce(written(undefined), signal)).toMatchObject([
      { failure: { code: "UNKNOWN_TOPIC_ID" } },
    ]);
  }));

test("a failed deletion report is retried after five seconds", () =>
  withBroker(machine(), new FakeController(topicRecords()), async ({ controller, commit, sleep }) => {
    const { confirmRemoval } = controller.api;
    controller.api.confirmRemoval = () => Promise.reject(new ClusterError("POLICY_VIOLATION", "not now"));
    await commit({ kind: "remove-topic", topicId: orders });
    await sleep(100);
    controller.api.confirmRemoval = confirmRemoval;
    await sleep(reportIntervalMs - 200);
    expect(controller.confirmed).toEqual([]);
    await sleep(200);
    expect(controller.confirmed).toEqual([orders]);
  }));

test("deleted topics are reported to the controller 1,000 at a time", async () => {
  const told: number[] = [];
  const topicIds = Array.from({ length: reportedTopicsMax + 1 }, (_, at) => String(at) as TopicId);
  const outcome = await machine().run(async ({ clock, logger }) => {
    const confirmRemoval = async (_brokerId: number, { length }: readonly TopicId[]) => void told.push(length);
    new RemovalReports({ nodeId: 1, clock, logger, link: { confirmRemoval }, closeSignal: signal }).add(topicIds);
    await sleep(clock, 1);
  });
  expect(outcome.kind).toBe("finished");
  expect(told).toEqual([reportedTopicsMax, 1]);
});

test("a restart applies exactly the deletions missed while down", async () => {
  const host = machine();
  const other = topicId(8);
  const both = [...topicRecords(), ...topicRecords(other, "payments")];
  await withBroker(host, new FakeController(both), async () => {});
  const removed = new FakeController([...both, { kind: "remove-topic", topicId: orders }]);
  await withBroker(host, removed, async ({ logs, sleep }) => {
    await sleep(100);
    expect([...logs.logs()].map(({ id }) => id.topicId)).toEqual([other]);
    expect(removed.confirmed).toEqual([orders]);
  });
});

test("a log that the metadata does not mention is left alone", async () => {
  const host = machine();
  await withBroker(host, new FakeController(topicRecords()), async () => {});
  await withBroker(host, new FakeController(), async ({ logs, broker }) => {
    expect([...logs.logs()].map(({ id }) => id.topicId)).toEqual([orders]);
    expect(broker.partitionCount).toBe(0);
  });
});

test("a partition reports a full disk, and is created once space is free", async () => {
  const host = machine();
  await withBroker(host, new FakeController(), async ({ broker, commit, sleep }) => {
    host.disk.capacityBytes = host.disk.usedBytes;
    await commit(...topicRecords());
    expect(await broker.api(0).produce(written(undefined), signal)).toMatchObject([
      { failure: { code: "KAFKA_STORAGE_ERROR" } },
    ]);
    host.disk.capacityBytes = 1_000_000_000;
    await sleep(30_000);
    expect(await broker.api(0).produce(written(undefined), signal)).toMatchObject([{ kind: "stored", baseOffset: 0 }]);
  });
});

test("a broker-only node leads a new topic by the time its creation returns", async () => {
  const controller = new FakeController(topicRecords(), 9);
  const payments = topicId(8);
  controller.api.createTopics = async () => {
    controller.commit(...topicRecords(payments, "payments"));
    return [{ kind: "ok", value: { name: "payments", topicId: payments, partitionCount: 1, replicationFactor: 1 } }];
  };
  const script = async ({ broker }: Rig) => {
    const api = broker.api(0);
    expect(await api.produce(written(undefined), signal)).toMatchObject([{ kind: "stored" }]);
    await api.createTopics([], false, signal);
    const entries = [{ id: { topicId: payments, partition: 0 }, leaderEpoch: undefined, batch: batchOf(["a"]) }];
    expect(await api.produce({ ...written(undefined), entries }, signal)).toMatchObject([{ kind: "stored" }]);
    expect(await api.describeCluster(signal)).toMatchObject({ clusterId, controllerId: 9 });
  };
  await withBroker(machine(), controller, script, { cluster: controller.remoteCluster, clusterId });
});

test("a large topic's logs are created and deleted with bounded concurrency", () =>
  withBroker(machine(), new FakeController(topicRecords()), async ({ broker, commit, logs, sleep }) => {
    let [running, most] = [0, 0];
    const watched = <Result>(change: (...given: never[]) => Promise<Result>) => {
      return async (...given: never[]): Promise<Result> => {
        running += 1;
        most = Math.max(most, running);
        return change(...given).finally(() => {
          running -= 1;
        });
      };
    };
    Object.assign(logs, { create: watched(logs.create.bind(logs)), drop: watched(logs.drop.bind(logs)) });
    const count = 3 * concurrentCreationsMax;
    await commit(...topicRecords(topicId(9), "large", count));
    expect([broker.partitionCount, most]).toEqual([1 + count, concurrentCreationsMax]);
    most = 0;
    await commit({ kind: "remove-topic", topicId: topicId(9) });
    await sleep(1_000);
    expect([broker.partitionCount, [...logs.logs()].length, most]).toEqual([1, 1, concurrentRemovalsMax]);
  }));

test("only a re-added partition waits for its old log to be deleted", () =>
  withBroker(machine(), new FakeController(topicRecords()), async ({ broker, commit, logs, sleep }) => {
    const payments = topicId(8);
    let go = () => {};
    const gone = new Promise<void>((resolve) => {
      go = resolve;
    });
    const drop = logs.drop.bind(logs);
    logs.drop = (id) => gone.then(() => drop(id));
    const moved = {
      ...partitionRecord({ replicas: [2], leaderEpoch: 1, partitionEpoch: 1 }),
      kind: "partition-change",
    } as const;
    await commit(moved);
    await commit({ ...partitionRecord({ leaderEpoch: 2, partitionEpoch: 2 }), kind: "partition-change" });
    await commit(...topicRecords(payments, "payments"));
    expect([...broker.partitions()].map(({ id }) => id.topicId)).toEqual([payments]);
    go();
    await sleep(100);
    expect([...broker.partitions()].map(({ id }) => id.topicId)).toEqual([payments, orders]);
    expect(await broker.api(0).produce(written(2), signal)).toMatchObject([{ kind: "stored", baseOffset: 0 }]);
  }));

test("a reassigned partition starts empty, even if removing its old log failed at first", () =>
  withBroker(machine(), new FakeController(topicRecords()), async ({ broker, commit, logs, sleep }) => {
    expect(await broker.api(0).produce(written(undefined), signal)).toMatchObject([{ kind: "stored", baseOffset: 0 }]);
    const { drop } = logs;
    logs.drop = () => Promise.reject(new ClusterError("KAFKA_STORAGE_ERROR", "no more files can be opened"));
    const moved = {
      ...partitionRecord({ replicas: [2], leaderEpoch: 1, partitionEpoch: 1 }),
      kind: "partition-change",
    } as const;
    await commit(moved);
    await sleep(100);
    await commit({ ...partitionRecord({ leaderEpoch: 2, partitionEpoch: 2 }), kind: "partition-change" });
    logs.drop = drop;
    await sleep(10_000);
    expect([...broker.partitions()].map(({ log }) => log.logEnd)).toEqual([0]);
  }));

test("a stalled log creation blocks no other, and is undone if its topic is deleted", async () => {
  const host = machine();
  await withBroker(host, new FakeController(), async ({ broker, controller, commit, logs, sleep }) => {
    host.disk.stallDirectory(`${orders}-0`, 60_000);
    const other = topicId(8);
    controller.commit(...topicRecords());
    controller.commit(...topicRecords(other, "other"));
    await sleep(1_000);
    expect([...broker.partitions()].map(({ id }) => id.topicId)).toEqual([other]);
    await commit({ kind: "remove-topic", topicId: orders });
    expect(controller.confirmed).toEqual([]);
    await sleep(60_000);
    expect([...logs.logs()].map(({ id }) => id.topicId)).toEqual([other]);
    expect(controller.confirmed).toEqual([orders]);
  });
});

test("a stalled log creation delays startup only briefly", async () => {
  const host = machine();
  host.disk.stallDirectory(`${orders}-0`, 60_000);
  await withBroker(
    host,
    new FakeController([...topicRecords(), ...topicRecords(topicId(8), "other")]),
    async ({ broker, sleep }) => {
      const id = { topicId: topicId(8), partition: 0 };
      const [other, missing] = await broker.api(0).produce(
        {
          acks: "all",
          timeoutMs: 1_000,
          entries: [id, ordersPartition].map((id) => ({ id, leaderEpoch: undefined, batch: batchOf(["a"]) })),
        },
        signal,
      );
      expect([other, missing]).toMatchObject([{ kind: "stored" }, { failure: { code: "NOT_LEADER_OR_FOLLOWER" } }]);
      await sleep(60_000);
      expect(await broker.api(0).produce(written(undefined), signal)).toMatchObject([{ kind: "stored" }]);
    },
  );
});
