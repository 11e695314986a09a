// Locks that must end although leaders keep changing: those of dead nodes, reserved jobs and cancelled jobs.

import { nodeMemberId } from "@varve/api";
import { expect, test } from "vitest";
import { machine, orders, ordersPartition, signal } from "../broker-rig.ts";
import { brokerRecord } from "../fake-controller.ts";
import { controllerWith, newEpoch, withQueues } from "./queue-rig.ts";

const node = brokerRecord(2, { epoch: 50 });
const memberId = nodeMemberId({ id: 2, incarnation: node.incarnation });
const member = { groupId: "g", memberId, from: "earliest", partitions: [ordersPartition] } as const;

test("leader changes after an unseen fencing do not extend the locks of the fenced node", async () => {
  const options = { controller: controllerWith(), host: machine() };
  options.controller.api.reassignPartitions = async () => [];
  await withQueues(async (rig) => {
    await rig.configure({ "share.record.lock.duration.ms": 30_000, "share.retry.backoff.ms": 0 });
    await rig.commit(node);
    await rig.send(["held", "worker's"]);
    const subscription = rig.api.subscribe(() => {});
    await subscription.hold({ ...member, generation: 1, received: [[]] });
    await subscription.acquire({ ...member, maxRecords: 1, maxBytes: 1e6, maxWaitMs: 0 });
    expect(await rig.values()).toEqual(["worker's"]);
  }, options);
  options.controller.commit(brokerRecord(2, { epoch: 60 }));
  await withQueues(async (rig) => {
    for (const epoch of [1, 2, 3]) {
      expect(await rig.values()).toEqual([]);
      await rig.sleep(9_000);
      await rig.commit({ ...newEpoch(orders, epoch), partitionEpoch: epoch });
    }
    expect(await rig.values()).toEqual([]);
    await rig.sleep(5_000);
    // An SDK worker may be alive, so its lock restarts with each leader.
    expect(await rig.values()).toEqual(["held"]);
  }, options);
});

/** Each leaves offset 1 locked by worker `a`. */
const lockers = {
  async reserved(rig) {
    const acquired = rig.acquire({ concurrency: 4, maxWaitMs: 1_000 });
    await rig.send([{ key: "k" }]);
    await acquired;
  },
  async cancelled(rig, lockMs?: number) {
    await rig.send([{ key: "k" }]);
    await rig.acquire({ lockMs });
    await rig.api.changeJobs({ groupId: "g", id: ordersPartition, offsets: [1], action: "abort" }, signal);
  },
  "cancelled, self-timed": (rig) => lockers.cancelled(rig, 30_000),
};

test.each(Object.keys(lockers).flatMap((kind) => [false, true].map((isRenewed) => ({ kind, isRenewed }))))(
  "through leader changes, a $kind job keeps its key only while it is renewed ($isRenewed)",
  ({ kind, isRenewed }) =>
    withQueues(async (rig) => {
      // An ordered queue reserves nothing for SDK workers, so the one with a reserved job gets its order later.
      await rig.configure({ "share.order": kind === "reserved" ? "none" : "key", "share.retry.backoff.ms": 0 });
      await rig.send([{ key: "k" }]);
      await rig.acquire({ concurrency: 4 });
      await rig.ack(0);
      await lockers[kind](rig);
      for (const epoch of [1, 2, 3, 4]) {
        await rig.commit({ ...newEpoch(orders, epoch), partitionEpoch: epoch });
        await rig.configure({ "share.order": "key" });
        await rig.send([{ key: "k" }]);
        expect(await rig.values({ memberId: "b" })).toEqual([]);
        if (isRenewed && epoch === 3) await rig.ack(1, "renew");
        await rig.sleep(9_000);
      }
      expect(await rig.values({ memberId: "b", maxRecords: 1 })).toHaveLength(isRenewed ? 0 : 1);
    }),
);
