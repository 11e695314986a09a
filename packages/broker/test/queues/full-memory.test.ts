// A queue on a broker whose memory budget is full.

import { queueLimits } from "@varve/coordinators";
import { afterEach, expect, test, vi } from "vitest";
import { orders, signal } from "../broker-rig.ts";
import { newEpoch, stateTopic, withQueues } from "./queue-rig.ts";

afterEach(() => vi.restoreAllMocks());

test("a small queue delivers the due job behind its delayed ones, although other queues have filled the budget", () =>
  withQueues(async (rig) => {
    await rig.send([{ headers: { "varve.deliver.at": Math.ceil(rig.clock.wallMs()) + 3_600_000 } }]);
    expect(await rig.values()).toEqual([]);
    const heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
    rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
    await rig.sleep(6_000);
    await rig.send([{ value: "due" }]);
    expect(await rig.values()).toEqual(["due"]);
  }));

test("a large queue delivers another key's job behind a stuck key's backlog, although the budget is full", () =>
  withQueues(async (rig) => {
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
  }));

const jobsOfKeys = (rounds) => Array.from({ length: 50 * rounds }, (_, at) => ({ key: `k${at % 50}` }));

/** Postpones the first jobs of 50 keys, behind which 150 jobs wait. */
async function postponeKeys(rig) {
  vi.spyOn(queueLimits, "blockedJobsMax", "get").mockReturnValue(100);
  await rig.configure({ "share.order": "key" });
  await rig.send(jobsOfKeys(4));
  expect(await rig.values()).toHaveLength(50);
  await rig.ack(0, "postpone", { lastOffset: 49, delayMs: 3_600_000 });
}

test("a full queue rejects the jobs of postponed keys, also under a new leader, and runs those of other keys", () =>
  withQueues(async (rig) => {
    await postponeKeys(rig);
    vi.spyOn(queueLimits, "guaranteedBlocks", "get").mockReturnValue(0);
    vi.spyOn(queueLimits, "queueShardBytesMax", "get").mockReturnValue(500);
    await rig.status();
    const advice = /stuck keys.*varve job retry g --at .*the 150 jobs that wait for their keys/;
    await expect(rig.send([{ key: "k7" }])).rejects.toThrow(advice);
    await rig.commit(newEpoch(orders, 1));
    await rig.sleep(6_000);
    await rig.status();
    await expect(rig.send([{ key: "k7" }])).rejects.toThrow("is full");
    await rig.send([{ key: "fresh", value: "fresh" }]);
    expect(await rig.values({ maxWaitMs: 1_000 })).toEqual(["fresh"]);
  }));

test("a queue spills the jobs of postponed keys that exceed the budget, and runs those of other keys", () =>
  withQueues(async (rig) => {
    await postponeKeys(rig);
    const heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
    rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
    await rig.send([...jobsOfKeys(240), { key: "fresh", value: "fresh" }]);
    expect(await rig.values({ maxWaitMs: 1_000 })).toEqual(["fresh"]);
    await rig.send([{ key: "k7" }]);
    expect(rig.metrics.value("varve_queue_spilled_bytes")).toBeGreaterThan(0);
  }));

test("a job runs behind an accepted backlog that turns into thousands of held keys, although the budget is full", () =>
  withQueues(async (rig) => {
    vi.spyOn(queueLimits, "indexedRetriesMax", "get").mockReturnValue(100);
    vi.spyOn(queueLimits, "keyLineObjectsMax", "get").mockReturnValue(100);
    await rig.configure({ "share.order": "key" });
    const value = "x".repeat(400);
    for (let batch = 0; batch < 10; batch += 1)
      await rig.send(Array.from({ length: 1_000 }, (_, at) => ({ key: `${batch}-${at % 500}`, value })));
    await rig.send([{ key: "fresh", value: "fresh" }]);
    const heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
    rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
    await rig.sleep(6_000);
    for (let batch = 0; batch < 10; batch += 1) {
      expect(await rig.values({ maxRecords: 500, maxWaitMs: 1_000 })).toHaveLength(500);
      await rig.ack(1_000 * batch, "release", { lastOffset: 1_000 * batch + 499, cause: "", delayMs: 3_600_000 });
    }
    expect(await rig.values({ maxWaitMs: 1_000 })).toEqual(["fresh"]);
  }));

/** Leaves the ready job "second" in memory, and delayed jobs and the job "due" unread. */
async function sendBacklog(rig) {
  // Nothing behind a ready job is read without a worker.
  await rig.send(["first", "second"]);
  expect(await rig.values({ maxRecords: 1 })).toEqual(["first"]);
  const dueMs = Math.ceil(rig.clock.wallMs()) + 3_600_000;
  const job = (_, at) => ({ key: `k${at}`, headers: { "varve.deliver.at": dueMs - 99 * at }, value: "x".repeat(400) });
  for (let batch = 0; batch < 4; batch += 1) await rig.send(Array.from({ length: 1_000 }, job));
  await rig.send(["due"]);
}

test("a queue that has no memory for its jobs spills them, and a new leader runs them when they are due", () =>
  withQueues(async (rig) => {
    await sendBacklog(rig);
    const heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
    rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
    await rig.sleep(6_000);
    expect(await rig.values()).toEqual(["second", "due"]);
    expect(rig.metrics.value("varve_queue_spilled_bytes")).toBeGreaterThan(0);
    await rig.send(["late"]);
    expect(await rig.values()).toEqual(["late"]);
    await rig.ack(0, "accept", { lastOffset: 1 });
    await rig.ack(4_002, "accept", { lastOffset: 4_003 });
    await rig.commit(newEpoch(orders, 1));
    await rig.commit(newEpoch(stateTopic, 1));
    await rig.sleep(3_600_000);
    for (let first = 2; first < 4_002; first += 100) {
      expect(await rig.values({ maxWaitMs: 1_000 })).toHaveLength(100);
      await rig.ack(first, "accept", { lastOffset: first + 99 });
    }
    expect(await rig.status()).toMatchObject({ depth: 0 });
  }));

test("a load that fits neither memory nor disk fails, and succeeds once the disk has space", () =>
  withQueues(async (rig) => {
    await sendBacklog(rig);
    expect(await rig.values()).toEqual(["second", "due"]);
    vi.spyOn(queueLimits, "cachedScratchPagesMax", "get").mockReturnValue(0);
    const heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
    rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
    rig.host.disk.openFilesMax = rig.host.disk.openFiles;
    await rig.commit(newEpoch(orders, 1));
    await expect(rig.values()).rejects.toThrow("fits neither memory nor disk");
    rig.host.disk.openFilesMax = 1_000;
    await rig.sleep(1_000);
    expect(await rig.status()).toMatchObject({ delayed: 4_000 });
  }));

test.each(["more memory", "free disk space", "a purge"])(
  "a queue that has neither memory nor disk for its jobs says so, and reads on after %s",
  (remedy) =>
    withQueues(async (rig) => {
      await sendBacklog(rig);
      const noSpace = vi.spyOn(rig.logs, "writeRejection", "get");
      noSpace.mockReturnValue({ code: "KAFKA_STORAGE_ERROR", message: "the disk is nearly full" });
      // An owner's growth counts from the last assessment in which it loaded a partition.
      rig.broker.memory.assess();
      let heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
      rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
      await rig.sleep(6_000);
      expect(await rig.values()).toEqual(["second"]);
      expect(await rig.values()).toEqual([]);
      const what = expect.stringMatching(/reads no more jobs.*cannot spill.*the disk is nearly full/);
      const next = expect.stringMatching(/more memory or disk space; `varve cluster health`/);
      expect(await rig.status()).toMatchObject({ problems: [{ kind: "out-of-memory", what, next }] });
      await expect(rig.send(["late"])).rejects.toThrow();
      if (remedy === "more memory") heapBytes = 0;
      else if (remedy === "free disk space") noSpace.mockRestore();
      else
        await rig.api.purgeJobs({ groupId: "g", id: { topicId: orders, partition: 0 }, states: ["delayed"] }, signal);
      expect(await rig.values({ maxWaitMs: 6_000 })).toEqual(["due"]);
    }),
);

test("results that fit neither memory nor disk are dropped, and health names their setting", () =>
  withQueues(async (rig) => {
    await rig.send(Array(20).fill({ headers: { "varve.job.result": 1 } }));
    expect(await rig.values()).toHaveLength(20);
    const noSpace = vi.spyOn(rig.logs, "writeRejection", "get");
    noSpace.mockReturnValue({ code: "KAFKA_STORAGE_ERROR", message: "the disk is nearly full" });
    const { budgetBytes } = rig.broker.memory.summary();
    let heapBytes = 0;
    rig.broker.memory.add("results", { use: () => ({ heapBytes }) });
    const result = { format: "bytes", bytes: new Uint8Array(10_000) };
    for (let offset = 0; offset < 20; offset += 1) {
      heapBytes += 0.2 * budgetBytes;
      await rig.ack(offset, "accept", { result });
      await rig.sleep(1_000);
    }
    expect(await rig.status()).toMatchObject({ depth: 0, problems: [] });
    expect(rig.metrics.value("varve_queue_ledger_bytes", { part: "results" })).toBeLessThan(100_000);
    const next = expect.stringContaining("share.result.retention.ms");
    const findings = await rig.broker.healthFindings(signal);
    expect(findings).toContainEqual(expect.objectContaining({ kind: "queue-job-results", next }));
  }));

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
