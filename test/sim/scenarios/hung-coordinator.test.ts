// Groups, transactions and queues carry on soon after their coordinator freezes.

import type { Varve } from "@varve/client";
import { expect, test } from "vitest";
import { inHangCluster } from "./hung-node-world.ts";

const movedMsMax = 2_500;
const config = {
  "offsets.topic.num.partitions": 1,
  "transaction.state.log.num.partitions": 1,
  "share.coordinator.state.topic.num.partitions": 1,
};
const toAll = [0, 1, 2].map((partition) => ({ partition, value: "job" }));

/** Each returns an operation that needs the coordinator. */
const workloads: Record<string, (varve: Varve) => () => Promise<unknown>> = {
  __consumer_offsets: (varve) => () => varve.admin.groups.offsets("g"),
  __transaction_state: (varve) => () => varve.transaction((tx) => tx.send("t", toAll), { id: "id" }),
  __share_group_state: (varve) => {
    let handled = 0;
    let onHandled = () => {};
    varve.work("t", { group: "q", from: "latest" }, () => {
      handled += 1;
      onHandled();
    });
    return async () => {
      const target = handled + toAll.length;
      const done = new Promise<void>((resolve) => {
        onHandled = () => handled >= target && resolve();
      });
      await varve.send("t", toAll);
      await done;
    };
  },
};

test.each(Object.keys(workloads))("the leader of %s is replaced, and its clients follow", (topic) =>
  inHangCluster({ config }, async ({ world, varve, observer }) => {
    const operate = workloads[topic]!(varve);
    await world.runFor(2_000);
    await world.run(operate(), 60_000);
    await world.runFor(500);
    observer.server(observer.topic(topic)!.partitions.get(0)!.leader!)!.node.pause(20_000);
    const sinceMs = world.nowMs;
    await world.run(operate(), 60_000);
    expect(world.nowMs - sinceMs).toBeLessThan(movedMsMax);
  }),
);

test("an add with an id and a wait for a result follow a queue's coordinator that hangs", () =>
  inHangCluster({ config }, async ({ world, varve, observer }) => {
    const queue = varve.queue("mails");
    void queue.work({ send: (job) => job.data });
    await world.run(queue.add("send", 0, { id: "first" }).then((job) => job.result()));
    const delayed = await world.run(queue.add("send", 1, { delayMs: 3_000 }));
    const result = delayed.result();
    await world.runFor(500);
    observer.server(observer.topic("__share_group_state")!.partitions.get(0)!.leader!)!.node.pause(20_000);
    expect(await world.run(queue.add("send", 2, { id: "second" }), 3_500)).toMatchObject({ outcome: "added" });
    expect(await world.run(result, 3_000)).toBe(1);
  }));

test("a member keeps a short session when its coordinator hangs just before a heartbeat's response", () =>
  inHangCluster({ config }, async ({ world, varve, observer }) => {
    const sessionTimeoutMs = 9_000;
    let assignedMs: number | undefined;
    let losses = 0;
    const onAssigned = () => {
      assignedMs ??= world.nowMs;
    };
    const onLost = () => void losses++;
    const member = varve.consume("t", { group: "g", sessionTimeoutMs, onAssigned, onLost });
    void member[Symbol.asyncIterator]().next();
    await world.runUntil(() => assignedMs !== undefined, 20_000);
    await world.runFor(assignedMs! + (2 * sessionTimeoutMs) / 3 - 50 - world.nowMs);
    observer.server(observer.topic("__consumer_offsets")!.partitions.get(0)!.leader!)!.node.pause(20_000);
    await world.runFor(sessionTimeoutMs);
    expect(losses).toBe(0);
  }));
