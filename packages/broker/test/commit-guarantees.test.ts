// Commit safety across changes to the ISR, topic config and broker incarnations.

import type { FollowerMessage, LeaderMessage } from "@varve/api";
import { emptyImage, type MetadataRecord, replayAll } from "@varve/metadata";
import { ClusterError, type NodeId, toOffset } from "@varve/model";
import { expect, test } from "vitest";
import {
  batchOf,
  brokerId,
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
import { brokerRecord, clusterId, FakeController, incarnationOf } from "./fake-controller.ts";

const [topic] = topicRecords() as [MetadataRecord];
const subject = { id: ordersPartition, leaderEpoch: 0, generation: 1 };

async function write({ broker }: Rig) {
  const entries = [{ id: ordersPartition, leaderEpoch: undefined, batch: batchOf(["a"]) }];
  const [result] = await broker.api(0).produce({ acks: "all", timeoutMs: 500, entries }, signal);
  return result!.kind === "stored" ? "stored" : result!.failure.code;
}

/** Acts as a follower of the broker under test and reports its progress. @throws if its stream is rejected. */
function follower({ broker }: Rig, nodeId: NodeId, incarnation: string) {
  const sent: LeaderMessage[] = [];
  let closed: ClusterError | undefined;
  const stream = {
    send: (message: LeaderMessage) => sent.push(message) > 0,
    close: (error?: ClusterError) => {
      closed = error;
    },
  };
  const events = broker.acceptReplication({ clusterId, nodeId, incarnation }, stream);
  const at = (end: number) => ({ ...subject, logEnd: toOffset(end), durableEnd: toOffset(end), logStart: toOffset(0) });
  const say = (message: FollowerMessage) => events.message(message);
  say({ creditBytes: 1_000_000, entries: [{ kind: "position", lastEpoch: undefined, ...at(0) }] });
  return {
    has: (end: number) => say({ creditBytes: 0, entries: [{ kind: "progress", ...at(end) }] }),
    get rejection() {
      return closed?.code;
    },
  };
}

test("a raised min.insync.replicas applies before the ISR chosen under it, even on a stalled disk", () => {
  const setting = { kind: "topic-config", topicId: orders, key: "min.insync.replicas", value: "1" } as const;
  const both = partitionRecord({ replicas: [1, 2], inSyncReplicas: [1, 2], leader: 1 });
  return withBroker(machine(), new FakeController([topic, setting, both]), async (rig) => {
    const { controller, sleep } = rig;
    await sleep(1_000);
    // The disk has hundreds of logs to make.
    controller.commit(...topicRecords(topicId(8), "large", 300));
    await sleep(1);
    controller.commit({ ...setting, value: "2" });
    await sleep(1);
    // Broker 2 dies, and may lead when it comes back: nothing is committed without it.
    controller.commit({
      ...both,
      kind: "partition-change",
      inSyncReplicas: [1],
      eligibleReplicas: [2],
      partitionEpoch: 1,
    });
    await sleep(1);
    expect(await write(rig)).toBe("NOT_ENOUGH_REPLICAS");
  });
});

test("a lowered min.insync.replicas does not commit writes of an ended epoch", () => {
  const both = partitionRecord({ replicas: [1, 2], inSyncReplicas: [1, 2], leader: 1 });
  return withBroker(machine(), new FakeController([brokerRecord(2, { epoch: 2 }), topic, both]), async (rig) => {
    const { controller, sleep } = rig;
    await sleep(100);
    const written = write(rig);
    await sleep(50);
    const change = { ...both, kind: "partition-change" } as const;
    controller.commit({ ...change, inSyncReplicas: [1], eligibleReplicas: [2], partitionEpoch: 1 });
    await sleep(50);
    // The broker receives all the changes that it missed at once.
    controller.commit(
      { ...change, inSyncReplicas: [2], leader: 2, leaderEpoch: 1, partitionEpoch: 2 },
      { kind: "topic-config", topicId: orders, key: "min.insync.replicas", value: "1" },
    );
    expect(await written).not.toBe("stored");
  });
});

test("commits wait for an added member even if the response is lost and the retry rejected", () => {
  const state = partitionRecord({ replicas: [1, 2, 3], inSyncReplicas: [1, 2], leader: 1 });
  const others = [2, 3].map((id) => brokerRecord(id, { epoch: id, directoryId: clusterId }));
  const controller = new FakeController([...others, topic, state], 9);
  const asked: (readonly NodeId[])[] = [];
  controller.api.alterInSync = async (_id, _epoch, changes) => {
    asked.push(changes[0]!.inSyncReplicas.map(({ nodeId }) => nodeId));
    // The controller commits, then dies before responding. Its successor has the new partition
    // epoch; this broker does not.
    if (asked.length === 1) throw new ClusterError("NETWORK_EXCEPTION", "the connection broke");
    return changes.map(() => ({
      kind: "failed",
      failure: { code: "INVALID_UPDATE_VERSION", message: "partition epoch 0 is over" },
    }));
  };
  return withBroker(
    machine(),
    controller,
    async (rig) => {
      await rig.sleep(100);
      const [second] = [2, 3].map((id) => follower(rig, id, incarnationOf(id, id)));
      await rig.sleep(500);
      expect(asked.slice(0, 2)).toEqual([
        [1, 2, 3],
        [1, 2, 3],
      ]);
      const written = write(rig);
      await rig.sleep(50);
      second!.has(1);
      expect(await written).toBe("REQUEST_TIMED_OUT");
    },
    { cluster: controller.remoteCluster, clusterId },
  );
});

test("progress from a previous incarnation does not count", () => {
  const both = partitionRecord({ replicas: [1, 2], inSyncReplicas: [1, 2], leader: 1 });
  return withBroker(machine(), new FakeController([brokerRecord(2, { epoch: 2 }), topic, both]), async (rig) => {
    await rig.sleep(100);
    expect(() => follower(rig, 2, incarnationOf(2, 1))).toThrow(
      expect.objectContaining({ code: "STALE_BROKER_EPOCH" }),
    );
    const present = follower(rig, 2, incarnationOf(2, 2));
    const written = write(rig);
    await rig.sleep(50);
    present.has(1);
    expect(await written).toBe("stored");
    await rig.commit(brokerRecord(2, { epoch: 4 }));
    expect(present.rejection).toBe("STALE_BROKER_EPOCH");
  });
});

test("a deletion is rejected below the minimum ISR", () => {
  const alone = partitionRecord({ replicas: [1, 2], inSyncReplicas: [1], eligibleReplicas: [2], leader: 1 });
  const away = brokerRecord(2, { epoch: 2, isFenced: true });
  return withBroker(machine(), new FakeController([away, topic, alone]), async ({ broker }) => {
    const response = await broker.api(0).deleteRecords([{ id: ordersPartition, before: toOffset(0) }], signal);
    expect(response).toMatchObject([{ kind: "failed", failure: { code: "NOT_ENOUGH_REPLICAS" } }]);
  });
});

test("a broker keeps its logs when the controllers lose all metadata", () =>
  withBroker(machine(), new FakeController(topicRecords()), async (rig) => {
    const { controller, logs, sleep } = rig;
    expect(await write(rig)).toBe("stored");
    const { incarnation } = controller.registrations[0]!;
    controller.image = replayAll(emptyImage, [
      { kind: "cluster", clusterId },
      brokerRecord(brokerId, { incarnation, epoch: 1 }),
    ]);
    controller.commit(...topicRecords(topicId(9), "other"));
    await sleep(1_000);
    expect([...logs.logs()].map(({ id }) => id.topicId)).toContain(orders);
  }));
