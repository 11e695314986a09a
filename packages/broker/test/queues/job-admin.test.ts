// Listing, cancelling, promoting and purging jobs.

import { expect, test } from "vitest";
import { orders, ordersPartition, signal } from "../broker-rig.ts";
import { controllerWith, newEpoch, setting, withJobs, withQueues } from "./queue-rig.ts";

const place = { groupId: "g", id: ordersPartition };
const delayed = (rig, value, delayMs = 1e7) => ({
  value,
  headers: { "varve.deliver.at": Math.floor(rig.clock.wallMs()) + delayMs },
});
const change = (rig, action, ...offsets) => rig.api.changeJobs({ ...place, offsets, action }, signal);
const purge = (rig, ...states) => rig.api.purgeJobs({ ...place, states, beforeOffset: undefined }, signal);
const filler = (count) => Array.from({ length: count }, () => "x".repeat(1_000));

test("a cancelled job is never delivered, and a running one is cancelled only by force", () =>
  withJobs(async (rig) => {
    await rig.send(["running", "waiting", delayed(rig, "delayed", 1_000), "kept"]);
    await rig.acquire({ maxRecords: 1 });
    expect(await change(rig, "cancel", 0, 1, 2, 1, 4)).toEqual(["locked", "changed", "changed", "finished", "absent"]);
    expect(await change(rig, "abort", 0)).toEqual(["changed"]);
    await rig.commit(newEpoch(orders, 1));
    await rig.sleep(2_000);
    expect([await rig.ack(0), await rig.values()]).toEqual(["INVALID_RECORD_STATE", ["kept"]]);
    expect(await rig.status()).toMatchObject({ depth: 1, cancelled: 3, accepted: 0 });
  }));

test("a job far behind an unread backlog can be cancelled, and cancelling frees its key", () =>
  withJobs(async (rig) => {
    await rig.configure({ "share.order": "key" });
    await rig.send([{ key: "k" }, { key: "k", value: "next" }]);
    await rig.acquire();
    await rig.ack(0, "release", { delayMs: 1e6 });
    for (let batch = 0; batch < 4; batch += 1) await rig.send(filler(500));
    expect(await change(rig, "cancel", 2_001, 0)).toEqual(["changed", "changed"]);
    expect(await rig.values({ maxRecords: 1 })).toEqual(["next"]);
    expect(await rig.status()).toMatchObject({ depth: 2_000 });
  }));

test("promoting ends a delay or a backoff, and wakes a worker", () =>
  withJobs(async (rig) => {
    await rig.send(["retried", delayed(rig, "delayed")]);
    await rig.acquire();
    await rig.ack(0, "release", { delayMs: 1e6 });
    const waiting = rig.values({ maxWaitMs: 5_000 });
    expect(await change(rig, "promote", 0, 1, 1)).toEqual(["changed", "changed", "ready"]);
    expect(await waiting).toEqual(["retried", "delayed"]);
  }));

test("a purge of ready jobs keeps running and delayed ones, read or not", () =>
  withJobs(async (rig) => {
    await rig.send(["running", "ready", delayed(rig, "a")]);
    await rig.acquire({ maxRecords: 1 });
    for (let batch = 0; batch < 3; batch += 1) await rig.send(filler(500));
    await rig.send([delayed(rig, "b")]);
    expect(await purge(rig, "ready")).toEqual({ purged: 1_501, beforeOffset: 1_504, more: false });
    expect(await rig.states()).toEqual(["0 locked", "2 delayed", "1503 delayed"]);
    expect(await rig.ack(0)).toBeUndefined();
    await rig.api.resetQueue("g", ordersPartition, "latest", undefined, signal);
    expect(await rig.status()).toMatchObject({ depth: 0, purged: 1_503 });
  }));

test("a purge leaves the jobs that were sent after its first call", () =>
  withJobs(async (rig) => {
    await rig.start();
    await rig.send(["old", "new"]);
    await rig.api.purgeJobs({ ...place, states: ["ready"], beforeOffset: 1 }, signal);
    expect(await rig.values()).toEqual(["new"]);
    await expect(purge(rig)).rejects.toMatchObject({ code: "INVALID_REQUEST" });
  }));

test("pages by state cover tracked and unread jobs once each", () =>
  withJobs(async (rig) => {
    for (let batch = 0; batch < 3; batch += 1) await rig.send([delayed(rig, ""), ...filler(400), delayed(rig, "")]);
    await rig.acquire({ maxRecords: 2 });
    const offsetsOf = async (limit, ...states) => {
      const offsets = [];
      for (let fromOffset = 0; fromOffset !== undefined;) {
        const { jobs, nextOffset } = await rig.api.listJobs({ ...place, fromOffset, limit, states }, signal);
        offsets.push(...jobs.map(({ offset }) => offset));
        fromOffset = nextOffset;
      }
      return offsets;
    };
    expect(await offsetsOf(2, "delayed")).toEqual([0, 401, 402, 803, 804, 1_205]);
    expect(await offsetsOf(1, "locked")).toEqual([1, 2]);
    expect(await offsetsOf(500)).toEqual(Array.from({ length: 1_206 }, (_, offset) => offset));
  }));

test("a start stays where it was first fixed", () =>
  withJobs(async (rig) => {
    await rig.send(["before"]);
    await rig.start("latest");
    await rig.send(["after"]);
    await rig.start("latest");
    expect(await rig.values({ from: "latest" })).toEqual(["after"]);
  }));

test("a job may be postponed beyond the retention, unless that is strict", () =>
  withJobs(async (rig) => {
    await rig.commit(setting(orders, "retention.ms", "60000"));
    await rig.send(["a", "b"]);
    await rig.acquire();
    expect(await rig.ack(0, "release", { delayMs: 365 * 86_400_000 })).toBeUndefined();
    await rig.commit(setting(orders, "retention.strict", "true"));
    expect(await rig.ack(1, "release", { delayMs: 61_000 })).toBe("INVALID_REQUEST");
  }));

test.each([
  [
    "a lookup",
    1,
    ({ api }) => api.describeJob({ groupId: "g", jobId: "", position: { id: ordersPartition, offset: 1 } }, signal),
  ],
  ["a lookup by id", 1, ({ api }) => api.describeJob({ groupId: "g", jobId: "a", position: undefined }, signal)],
  ["a cancel", 0, (rig) => change(rig, "cancel", 1)],
])("%s does not report a job as absent if its leader has just been deposed", (_, coordinatorBarriers, call) => {
  const controller = controllerWith();
  return withQueues(
    async (rig) => {
      await rig.send(["job"]);
      await rig.start();
      await call(rig);
      const { committedIndex } = controller.api;
      let barriers = 0;
      controller.api.committedIndex = async () => {
        if (barriers++ === coordinatorBarriers) await rig.commit({ ...newEpoch(orders, 1), leader: undefined });
        return committedIndex();
      };
      await expect(call(rig)).rejects.toMatchObject({ retriable: true });
    },
    { controller },
  );
});

test.for(["before", "after"])("a late accept does not end a job whose lock expires %s a repair begins", (when) => {
  const controller = controllerWith();
  controller.commit({ kind: "feature-level", level: 9 });
  return withQueues(
    async (rig) => {
      await rig.configure({ "share.order": "key", "share.record.lock.duration.ms": 1_000 });
      await rig.send(["old", "new"].map((value) => ({ key: "k", value })));
      await rig.acquire();
      await rig.ack(0);
      expect(await rig.values({ memberId: "slow" })).toEqual(["new"]);
      if (when === "before") await rig.sleep(1_100);
      expect(await change(rig, "reopen", 0, 1)).toEqual(["changed", "ready"]);
      await rig.sleep(5_000);
      expect(await rig.values()).toEqual(["old"]);
      await rig.ack(0);
      expect(await rig.ack(1, "accept", { memberId: "slow" })).toBe("INVALID_RECORD_STATE");
      expect(await rig.values()).toEqual(["new"]);
    },
    { controller },
  );
});

test("a resent accept ends no later delivery of a job that a repair has reopened", () => {
  const controller = controllerWith();
  controller.commit({ kind: "feature-level", level: 9 });
  return withQueues(
    async (rig) => {
      await rig.send(["job"]);
      let earlier = { leaderEpoch: await rig.acquireEpoch() };
      await rig.ack(0, "accept", earlier);
      for (const repair of [1, 2]) {
        await rig.sleep(10);
        expect(await change(rig, "reopen", 0)).toEqual(["changed"]);
        const current = { leaderEpoch: await rig.acquireEpoch() };
        expect(await rig.ack(0, "accept", earlier)).toBe("INVALID_RECORD_STATE");
        await rig.commit({ ...newEpoch(orders, repair), partitionEpoch: repair });
        expect(await rig.states()).toEqual(["0 locked"]);
        expect(await rig.ack(0, "accept", current)).toBeUndefined();
        earlier = current;
      }
      expect(await rig.states()).toEqual([]);
    },
    { controller },
  );
});

test("a late accept ends a reopened job, although the queue has a backoff", () => {
  const controller = controllerWith();
  controller.commit({ kind: "feature-level", level: 9 });
  return withQueues(
    async (rig) => {
      await rig.configure({ "share.retry.backoff.ms": 10_000, "share.record.lock.duration.ms": 1_000 });
      await rig.send(["job"]);
      await rig.acquire();
      await rig.ack(0);
      await change(rig, "reopen", 0);
      const leaderEpoch = await rig.acquireEpoch();
      await rig.sleep(2_000);
      expect(await rig.ack(0, "accept", { leaderEpoch })).toBeUndefined();
      await rig.send(["ordinary"]);
      await rig.acquire();
      expect(await rig.ack(1, "accept", { leaderEpoch })).toBe("INVALID_RECORD_STATE");
    },
    { controller },
  );
});
