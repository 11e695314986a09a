// How a broker hands out jobs and takes acknowledgements.

import { transactionalProducerId } from "@varve/model";
import { BatchBuilder, buildEndTransactionMarker } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { describe, expect, test } from "vitest";
import { orders, ordersPartition, partitionRecord, signal } from "../broker-rig.ts";
import { controllerWith, newEpoch, stateTopic, withQueues } from "./queue-rig.ts";

test("each job goes to one worker, with its offset and headers, also from a compressed batch", () =>
  withQueues(async (rig) => {
    await rig.send(["x".repeat(500), { value: "y", headers: { trace: "7" } }, "z"], { codec: "gzip" });
    expect(await rig.acquire({ maxBytes: 1 })).toMatchObject([{ offset: 0, count: 1 }]);
    expect(await rig.acquire({ memberId: "b" })).toMatchObject([
      { offset: 1, value: "y", headers: { trace: "7" } },
      { offset: 2 },
    ]);
    expect(await rig.ack(1)).toBe("INVALID_RECORD_STATE");
    expect(await rig.ack(1, "accept", { memberId: "b" })).toBeUndefined();
    expect(await rig.states()).toEqual(["0 locked", "2 locked"]);
    expect(await rig.values({ groupId: "other" })).toHaveLength(3);
  }));

test("a delayed job blocks no later one, and wakes a waiting worker when it is due", () =>
  withQueues(async (rig) => {
    const dueMs = rig.clock.wallMs() + 20_000;
    await rig.send([{ value: "late", headers: { "varve.deliver.at": dueMs } }, "now"]);
    expect(await rig.values()).toEqual(["now"]);
    expect(await rig.values({ maxWaitMs: 25_000 })).toEqual(["late"]);
    expect(rig.clock.wallMs() - dueMs).toSatisfy((lateMs) => lateMs >= 0 && lateMs < 100);
  }));

test("only committed records are jobs", () =>
  withQueues(async (rig) => {
    const producerId = transactionalProducerId(1, 0);
    const write = (value, baseSequence) => {
      const builder = new BatchBuilder({ bytesTarget: 1_000, bytesMax: 1_000 }, nodeCompression);
      builder.append(rig.clock.wallMs(), null, value);
      return rig.appendUnchecked(
        builder.finish({ producer: { id: producerId, epoch: 0, baseSequence }, isTransactional: true }),
      );
    };
    const end = (outcome) => {
      const place = { baseOffset: 0, leaderEpoch: 0, timestampMs: rig.clock.wallMs() };
      return rig.appendUnchecked(
        buildEndTransactionMarker(
          { outcome, producerId, producerEpoch: 0, coordinatorEpoch: 0 },
          place,
          nodeCompression,
        ),
      );
    };
    await write("aborted", 0);
    await end("ABORT");
    await write("committed", 1);
    await rig.send(["plain"]);
    expect(await rig.values()).toEqual([]);
    const poll = rig.values({ maxWaitMs: 3_000 });
    await end("COMMIT");
    expect([await poll, await rig.states()]).toEqual([
      ["committed", "plain"],
      ["2 locked", "3 locked"],
    ]);
  }));

test("waiting workers are served in turn, and one batch can wake several", () =>
  withQueues(async (rig) => {
    const polls = [];
    for (const memberId of ["a", "b", "c"]) {
      polls.push(rig.values({ memberId, maxRecords: 1, maxWaitMs: 30_000 }));
      await rig.sleep(200);
    }
    await rig.send(["1"]);
    await rig.send(["2", "3"]);
    expect(await Promise.all(polls)).toEqual([["1"], ["2"], ["3"]]);
  }));

test("partitions share a request, and take turns in requests for one job", () =>
  withQueues(
    async (rig) => {
      for (const partition of [0, 1]) await rig.send(Array(10).fill("job"), { partition });
      const partitionsOf = async (maxRecords) =>
        (await rig.acquire({ partitions: [0, 1, 2], maxRecords })).map((job) => job.partition);
      expect([...(await partitionsOf(1)), ...(await partitionsOf(1))]).toEqual([0, 1]);
      expect(await partitionsOf(6)).toEqual([0, 0, 0, 1, 1, 1]);
    },
    { controller: controllerWith(3) },
  ));

test("jobs of an aborted request return at once, without counting the delivery", () =>
  withQueues(async (rig) => {
    await rig.acquire();
    await rig.send(["job"]);
    const call = new AbortController();
    rig.host.disk.stall(500);
    const aborted = rig.acquire({ signal: call.signal }).catch((reason) => reason);
    await rig.sleep(100);
    call.abort("gone");
    expect(await aborted).toBe("gone");
    expect(await rig.acquire({ memberId: "b" })).toMatchObject([{ offset: 0, count: 1 }]);
  }));

test("the end of a share session releases only that member's jobs", () =>
  withQueues(async (rig) => {
    await rig.send(["1", "2"]);
    for (const memberId of ["a", "b"]) await rig.acquire({ memberId, maxRecords: 1 });
    rig.api.releaseMember("g", "b");
    expect(await rig.acquire()).toMatchObject([{ offset: 1, count: 2 }]);
  }));

test("a new share.order applies to the next request", () =>
  withQueues(async (rig) => {
    await rig.acquire();
    await rig.send([{ key: "k" }, { key: "k" }]);
    await rig.configure({ "share.order": "key" });
    expect(await rig.acquire()).toMatchObject([{ offset: 0, count: 1 }]);
  }));

test("a release cannot delay a job beyond the topic's retention", () =>
  withQueues(async (rig) => {
    await rig.send(["job"]);
    await rig.acquire();
    expect(await rig.ack(0, "release", { delayMs: 367 * 86_400_000 })).toBe("INVALID_REQUEST");
    expect(await rig.ack(0, "release", { delayMs: 86_400_000 })).toBeUndefined();
    expect(await rig.states()).toEqual(["0 delayed"]);
  }));

test("a group that starts at the latest record reads an added partition from its start", () =>
  withQueues(async (rig) => {
    await rig.send(["old"]);
    expect(await rig.values({ from: "latest" })).toEqual([]);
    await rig.commit(partitionRecord({ partition: 1 }));
    await rig.sleep(200);
    await rig.send(["added"], { partition: 1 });
    expect(await rig.values({ from: "latest", partitions: [0, 1] })).toEqual(["added"]);
  }));

describe("locks, delivery counts and acknowledgements survive", () => {
  test.each([
    ["a new leader epoch", orders],
    ["a new coordinator epoch", stateTopic],
  ])("%s", (_, topic) =>
    withQueues(async (rig) => {
      await rig.send(["done", "held", "failed"]);
      await rig.acquire();
      await Promise.all([rig.ack(0), rig.ack(2, "release")]);
      await rig.commit(newEpoch(topic, 1));
      expect(await rig.acquire({ memberId: "b" })).toMatchObject([{ value: "failed", count: 2 }]);
      expect(await rig.ack(1)).toBeUndefined();
    }),
  );
});

test("a leader whose successor has loaded the state delivers and confirms nothing", () =>
  withQueues(async (rig) => {
    await rig.send(["1", "2"]);
    await rig.acquire({ maxRecords: 1 });
    await rig.broker.queuePeerApi.loadQueueState(
      { groupId: "g", id: ordersPartition, leaderEpoch: 1, create: true },
      signal,
    );
    expect(await rig.ack(0, "renew")).toBe("COORDINATOR_NOT_AVAILABLE");
    await expect(rig.acquire()).rejects.toMatchObject({ code: "NOT_LEADER_OR_FOLLOWER" });
  }));
