// Describing, resetting and deleting queues, and their gauges.

import { expect, test, vi } from "vitest";
import { orders, ordersPartition, signal, topicRecords } from "../broker-rig.ts";
import { FakeController } from "../fake-controller.ts";
import { newEpoch, withJobs, withQueues } from "./queue-rig.ts";

const member = {
  groupId: "g",
  memberId: "a",
  clientId: "c",
  clientHost: "h",
  topicNames: ["orders", "missing"],
  isLeaving: false,
};

test("depth and age are exported without a worker, also after a change of leader", () =>
  withQueues(async (rig) => {
    await rig.acquire();
    await rig.commit(newEpoch(orders, 1));
    await rig.send([{ headers: { "varve.deliver.at": rig.clock.wallMs() + 1e6 } }, "1", "2"]);
    await rig.sleep(31_000);
    const labels = { group: "g", topic: "orders" };
    expect(rig.metrics.value("varve_queue_depth", labels)).toBe(3);
    expect(rig.metrics.value("varve_queue_oldest_age_seconds", labels)).toBeGreaterThan(25);
    const { partitions } = await rig.api.describeQueue("g", signal);
    expect(partitions).toMatchObject([
      { topicName: "orders", status: { value: { startOffset: 0, depth: 3, delayed: 1, locked: 0 } } },
    ]);
  }));

test("a purge voids locks, and a reset delivers finished jobs again", () =>
  withQueues(async (rig) => {
    await rig.send(["1", "2"]);
    await rig.acquire();
    await rig.ack(1);
    expect(await rig.api.resetQueue("g", ordersPartition, "latest", undefined, signal)).toBe(2);
    expect([await rig.ack(0), await rig.values()]).toEqual(["INVALID_RECORD_STATE", []]);
    await expect(rig.api.resetQueue("g", ordersPartition, 3, undefined, signal)).rejects.toMatchObject({
      code: "OFFSET_OUT_OF_RANGE",
    });
    await rig.api.resetQueue("g", ordersPartition, 1, undefined, signal);
    expect(await rig.states()).toEqual(["1 ready"]);
    expect(await rig.acquire()).toMatchObject([{ value: "2", count: 1 }]);
  }));

test("calls with ifOwner never create a group, also if it is deleted during their wait", () =>
  withJobs(async (rig) => {
    const notFound = { code: "GROUP_ID_NOT_FOUND" };
    await expect(rig.acquire({ ifOwner: "q1" })).rejects.toMatchObject(notFound);
    await rig.configure({ "share.owner": "q1" });
    await rig.send(["job"]);
    expect(await rig.values({ ifOwner: "q1" })).toEqual(["job"]);
    const waiting = rig.acquire({ ifOwner: "q1", maxWaitMs: 5_000 }).catch((error) => error);
    await rig.sleep(100);
    await rig.api.deleteQueue("g", undefined, "q1", signal);
    expect(await waiting).toMatchObject(notFound);
    await expect(rig.api.startQueue("g", ordersPartition, "earliest", "q1", signal)).rejects.toMatchObject(notFound);
    await expect(rig.api.resetQueue("g", ordersPartition, 0, "q1", signal)).rejects.toMatchObject(notFound);
    expect(await rig.api.listQueues("", signal)).toEqual({ queues: [], more: false });
  }));

test("after a change of owner, only the new one gets jobs", () =>
  withJobs(async (rig) => {
    await rig.configure({ "share.owner": "q1" });
    const [stranger, owner] = await Promise.allSettled(["q0", "q1"].map((ifOwner) => rig.acquire({ ifOwner })));
    expect(stranger).toMatchObject({ reason: { code: "GROUP_ID_NOT_FOUND" } });
    expect(owner).toMatchObject({ value: [] });
    await rig.send(["job"]);
    await rig.configure({ "share.owner": "q2" });
    await expect(rig.acquire({ ifOwner: "q1" })).rejects.toMatchObject({ code: "GROUP_ID_NOT_FOUND" });
    await rig.configure({ "share.owner": "q3" });
    expect(await rig.acquire({ ifOwner: "q3" })).toMatchObject([{ value: "job", count: 1 }]);
  }));

test("a group can be deleted once its members are gone, and then starts afresh", () =>
  withQueues(async (rig) => {
    await rig.send(["job"]);
    expect((await rig.api.queueHeartbeat(member, signal)).assignment).toEqual([{ topicId: orders, partitions: [0] }]);
    await rig.acquire();
    await rig.ack(0);
    expect(await rig.api.listLocalQueues(signal)).toEqual([{ groupId: "g", memberCount: 1 }]);
    await expect(rig.api.deleteQueue("g", undefined, undefined, signal)).rejects.toMatchObject({
      code: "NON_EMPTY_GROUP",
    });
    await rig.sleep(20_000);
    await rig.api.deleteQueue("g", undefined, undefined, signal);
    expect(await rig.api.listQueues("", signal)).toEqual({ queues: [], more: false });
    expect(await rig.values({ maxWaitMs: 1_000 })).toEqual(["job"]);
  }));

test("deleting a topic ends its long polls and frees its state", () =>
  withQueues(async (rig) => {
    const poll = rig.acquire({ maxWaitMs: 30_000 }).catch(({ code }) => code);
    await rig.sleep(500);
    const { stateEpoch } = await rig.broker.queuePeerApi.loadQueueState(
      { groupId: "h", id: ordersPartition, leaderEpoch: 0, create: true },
      signal,
    );
    await rig.commit({ kind: "remove-topic", topicId: orders });
    expect(await poll).toBe("NOT_LEADER_OR_FOLLOWER");
    const write = { groupId: "h", id: ordersPartition, stateEpoch, blocks: [] };
    expect(await rig.broker.queuePeerApi.writeQueueState([write], signal)).toMatchObject([
      { failure: { code: "FENCED_STATE_EPOCH" } },
    ]);
    expect((await rig.api.describeQueue("g", signal)).partitions).toEqual([]);
  }));

test("calls that only read do not create the queue topic", () =>
  withQueues(
    async ({ api }) => {
      expect(await api.describeQueueConfig("g", signal)).toEqual(new Map());
      expect([await api.listLocalQueues(signal), (await api.listQueues("", signal)).queues]).toEqual([[], []]);
      await expect(api.describeQueue("g", signal)).rejects.toMatchObject({ code: "GROUP_ID_NOT_FOUND" });
    },
    { controller: new FakeController(topicRecords()) },
  ));

test("a queue without workers or jobs is not polled, until its topic grows", () =>
  withQueues(async (rig) => {
    await rig.acquire();
    await rig.sleep(6_000);
    const status = vi.spyOn(rig.broker.queuePeerApi, "queueStatus");
    const depth = () => rig.metrics.value("varve_queue_depth", { group: "g", topic: "orders" });
    await rig.sleep(120_000);
    expect([status.mock.calls.length, depth()]).toEqual([0, 0]);
    await rig.send(["a", "b"]);
    await rig.sleep(6_000);
    expect(depth()).toBe(2);
  }));

test("many queues with jobs and no workers take turns in being polled", () =>
  withQueues(async (rig) => {
    const groups = Array.from({ length: 200 }, (_, at) => `g${at}`);
    for (const groupId of groups) await rig.acquire({ groupId });
    await rig.send(["a"]);
    await rig.sleep(16_000);
    const status = vi.spyOn(rig.broker.queuePeerApi, "queueStatus");
    await rig.send(["b"]);
    await rig.sleep(10_000);
    expect(status).toHaveBeenCalledTimes(2 * 128);
    const depths = groups.map((group) => rig.metrics.value("varve_queue_depth", { group, topic: "orders" }));
    expect(new Set(depths.filter((depth) => depth !== undefined))).toEqual(new Set([2]));
    expect(new Set(status.mock.calls.map(([groupId]) => groupId)).size).toBe(200);
  }));
