// A partition's roles, epochs and append queue.

import { defaults, InvariantError, type TopicConfig, toOffset, topicConfigTable } from "@varve/model";
import { type LeaderState, Partition, waitingAppendsMax } from "@varve/partition";
import { describe, expect, test } from "vitest";
import { clientBatch, LogInMemory } from "./log-in-memory.ts";

const config: TopicConfig = defaults(topicConfigTable);
const batch = clientBatch();
const alone: LeaderState = { leader: 1, leaderEpoch: 5, partitionEpoch: 0, replicas: [1], inSyncReplicas: [1] };
const three: LeaderState = { ...alone, replicas: [1, 2, 3], inSyncReplicas: [1, 2, 3] };

describe("a partition", () => {
  function partition() {
    const log = new LogInMemory();
    return { log, partition: new Partition("orders", log, config) };
  }

  test("rejects requests for another epoch and names the current one", () => {
    const { partition: orders } = partition();
    expect(orders.led(undefined)).toMatchObject({ kind: "failed", failure: { code: "NOT_LEADER_OR_FOLLOWER" } });
    orders.lead(alone);
    expect(orders.led(5).kind).toBe("leader");
    expect(orders.led(4)).toMatchObject({ failure: { code: "FENCED_LEADER_EPOCH" } });
    expect(orders.led(6)).toMatchObject({ failure: { code: "UNKNOWN_LEADER_EPOCH" } });
  });

  test("a new epoch ends the one before it", () => {
    const { partition: orders } = partition();
    orders.lead(alone);
    const before = orders.led(5);
    orders.lead({ ...alone, leaderEpoch: 6 });
    expect(orders.led(undefined)).toMatchObject({ leadership: { leaderEpoch: 6 } });
    if (before.kind === "leader") expect(() => before.leadership.append(batch, 0)).toThrow(InvariantError);
  });

  test("accepts replica changes within its leader epoch", () => {
    const { partition: orders } = partition();
    orders.lead(three);
    const before = orders.led(5);
    orders.lead({ ...three, partitionEpoch: 1, inSyncReplicas: [1] });
    expect(orders.led(5)).toBe(before);
    expect(before).toMatchObject({ leadership: { inSyncReplicas: [1] } });
  });

  test("keeps the high watermark across roles", () => {
    const { log, partition: orders } = partition();
    log.fill(4, 4, 4);
    const followership = orders.follow({ leader: 2, leaderEpoch: 5 })!;
    expect([orders.role, orders.leaderEpoch, orders.highWatermark]).toEqual(["follower", 5, 0]);
    followership.updateWatermarks(toOffset(2), toOffset(0), async () => {});
    orders.lead({ ...three, leaderEpoch: 6 });
    expect([orders.role, orders.leaderEpoch, orders.highWatermark]).toEqual(["leader", 6, 2]);
    orders.becomeIdle();
    expect([orders.role, orders.leaderEpoch, orders.highWatermark]).toEqual(["idle", 6, 2]);
  });

  test("finishes a pending truncation before leading", async () => {
    const { log, partition: orders } = partition();
    log.fill(3, 4, 4);
    const followership = orders.follow({ leader: 2, leaderEpoch: 5 })!;
    const cut = followership.truncate({ kind: "truncate", end: toOffset(1) }, async () => {});
    orders.lead({ ...three, leaderEpoch: 6 });
    expect(orders.role).toBe("idle");
    expect(orders.led(6)).toMatchObject({ failure: { code: "NOT_LEADER_OR_FOLLOWER" } });
    await cut;
    await Promise.resolve();
    expect(orders.role).toBe("leader");
    expect(orders.led(6)).toMatchObject({ leadership: { epochStart: 1 } });
  });

  test("becomes a follower once per epoch, and appends nothing from an old epoch", () => {
    const { partition: orders } = partition();
    const followership = orders.follow({ leader: 2, leaderEpoch: 5 })!;
    expect(orders.follow({ leader: 2, leaderEpoch: 5 })).toBe(followership);
    orders.follow({ leader: 3, leaderEpoch: 6 });
    expect(followership.isEnded).toBe(true);
    expect(() => followership.append(clientBatch())).toThrow(InvariantError);
    expect(() => orders.follow({ leader: 2, leaderEpoch: 5 })).toThrow(InvariantError);
  });

  test("queues appends in order under backpressure", async () => {
    const { log, partition: orders } = partition();
    const order: string[] = [];
    let relieve = () => {};
    log.full = new Promise((resolve) => (relieve = resolve));
    orders.whenWritable(100, () => order.push("first"));
    orders.whenWritable(100, () => order.push("second"));
    log.full = undefined;
    // There is capacity now, but two earlier appends are still queued.
    orders.whenWritable(100, () => order.push("third"));
    expect(order).toEqual([]);
    relieve();
    await Promise.resolve();
    await Promise.resolve();
    await Promise.resolve();
    expect(order).toEqual(["first", "second", "third"]);
    orders.whenWritable(100, () => order.push("fourth"));
    expect(order).toEqual(["first", "second", "third", "fourth"]);
  });

  test("an append that is cancelled while it waits is not made", async () => {
    const { log, partition: orders } = partition();
    const order: string[] = [];
    let relieve = () => {};
    log.full = new Promise((resolve) => {
      relieve = resolve;
    });
    const first = orders.whenWritable(100, () => order.push("first"));
    orders.whenWritable(100, () => order.push("second"));
    if (first.kind === "waits") first.cancel();
    log.full = undefined;
    relieve();
    for (let turn = 0; turn < 5; turn += 1) await Promise.resolve();
    expect(order).toEqual(["second"]);
  });

  test("rejects appends when the queue is full", () => {
    const { log, partition: orders } = partition();
    log.full = new Promise(() => {});
    for (let count = 0; count < waitingAppendsMax; count += 1)
      expect(orders.whenWritable(1, () => {}).kind).toBe("waits");
    expect(orders.whenWritable(1, () => {}).kind).toBe("refused");
  });

  test("closing it wakes pending writes and fetches", () => {
    const { partition: orders } = partition();
    orders.lead(alone);
    const heard: string[] = [];
    orders.onChange(() => heard.push("reader"));
    const role = orders.led(5);
    if (role.kind === "leader")
      role.leadership.whenCommitted(toOffset(1), (failure) => heard.push(failure?.code ?? "committed"));
    orders.close({ code: "UNKNOWN_TOPIC_ID", message: "deleted" });
    expect(heard).toEqual(["UNKNOWN_TOPIC_ID", "reader"]);
    expect(orders.led(undefined)).toMatchObject({ failure: { code: "UNKNOWN_TOPIC_ID" } });
  });
});
