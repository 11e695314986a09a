// A queue on a broker whose memory budget is full.

import { queueLimits } from "@varve/coordinators";
import { featureLevels } from "@varve/model";
import { afterEach, expect, test, vi } from "vitest";
import { orders, signal } from "../broker-rig.ts";
import { controllerWith, withQueues } from "./queue-rig.ts";

afterEach(() => vi.restoreAllMocks());

test("a small queue delivers the due job behind its delayed ones, although other queues have filled the budget", () =>
  withQueues(async (rig) => {
    vi.spyOn(queueLimits, "guaranteedBlocks", "get").mockReturnValue(2);
    await rig.send([{ headers: { "varve.deliver.at": Math.ceil(rig.clock.wallMs()) + 3_600_000 } }]);
    expect(await rig.values()).toEqual([]);
    const heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
    rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
    await rig.sleep(6_000);
    await rig.send([{ value: "due" }]);
    expect(await rig.values()).toEqual(["due"]);
  }));

test("a large queue delivers another key's job behind a stuck key's backlog, although the budget is full", () =>
  withQueues(
    async (rig) => {
      vi.spyOn(queueLimits, "guaranteedBlocks", "get").mockReturnValue(2);
      vi.spyOn(queueLimits, "smallQueueBytesMax", "get").mockReturnValue(16_000);
      await rig.configure({ "share.order": "key" });
      await rig.send(Array(100).fill({ key: "stuck", value: "first" }));
      expect(await rig.values()).toEqual(["first"]);
      const heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
      rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
      await rig.sleep(6_000);
      for (const round of ["one", "two"]) {
        await rig.send(Array(1_000).fill({ key: "stuck", value: "later" }));
        await rig.send([{ key: round, value: round }]);
        expect(await rig.values()).toEqual([round]);
      }
    },
    { controller: controllerWith(1, featureLevels.packedJobs) },
  ));

/** Leaves the ready job "second" in memory, and delayed jobs and the job "due" unread. */
async function sendBacklog(rig) {
  vi.spyOn(queueLimits, "guaranteedBlocks", "get").mockReturnValue(2);
  vi.spyOn(queueLimits, "smallQueueBytesMax", "get").mockReturnValue(2_000);
  // Nothing behind a ready job is read without a worker.
  await rig.send(["first", "second"]);
  expect(await rig.values({ maxRecords: 1 })).toEqual(["first"]);
  const headers = { "varve.deliver.at": Math.ceil(rig.clock.wallMs()) + 3_600_000 };
  for (let batch = 0; batch < 4; batch += 1) await rig.send(Array(1_000).fill({ headers, value: "x".repeat(400) }));
  await rig.send(["due"]);
}

test("a queue reads its accepted jobs with the budget's reserve, and rejects new ones", () =>
  withQueues(
    async (rig) => {
      await sendBacklog(rig);
      let heapBytes = 0;
      rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
      for (const ratio of [1.06, 1.12]) {
        heapBytes = ratio * rig.broker.memory.summary().budgetBytes;
        await rig.sleep(6_000);
      }
      expect(await rig.values()).toEqual(["second", "due"]);
      await expect(rig.send(["late"])).rejects.toThrow("rejects all new jobs");
    },
    { controller: controllerWith(1, featureLevels.packedJobs) },
  ));

test.each(["more memory", "a purge"])(
  "a queue that has no memory for its jobs says so, and reads on after %s",
  (remedy) =>
    withQueues(
      async (rig) => {
        await sendBacklog(rig);
        let heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
        rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
        await rig.sleep(6_000);
        expect(await rig.values()).toEqual(["second"]);
        expect(await rig.values()).toEqual([]);
        await expect(rig.send(["late"])).rejects.toThrow(
          /reads no more jobs.*more memory.*varve queue purge g --state delayed/,
        );
        expect(await rig.status()).toMatchObject({ problems: [{ kind: "out-of-memory" }] });
        if (remedy === "more memory") heapBytes = 0;
        else
          await rig.api.purgeJobs({ groupId: "g", id: { topicId: orders, partition: 0 }, states: ["delayed"] }, signal);
        expect(await rig.values({ maxWaitMs: 6_000 })).toEqual(["due"]);
      },
      { controller: controllerWith(1, featureLevels.packedJobs) },
    ),
);

test("a deleted queue frees its leader's memory at once", () =>
  withQueues(async (rig) => {
    await rig.send([{ headers: { "varve.deliver.at": Math.ceil(rig.clock.wallMs()) + 3_600_000 } }]);
    expect(await rig.values()).toEqual([]);
    await rig.sleep(20_000);
    expect(rig.broker.memory.use("queues").heapBytes).toBeGreaterThan(20_000);
    await rig.api.deleteQueue("g", undefined, undefined, signal);
    await rig.sleep(100);
    expect(rig.broker.memory.use("queues").heapBytes).toBe(0);
  }));
