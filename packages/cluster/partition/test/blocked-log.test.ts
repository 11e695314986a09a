// A partition whose log waits for the disk.

import { ClusterError, toOffset } from "@varve/model";
import { type LeaderState, Partition } from "@varve/partition";
import { expect, test } from "vitest";
import { LogInMemory } from "./log-in-memory.ts";
import { topicConfig } from "./stream-rig.ts";

const alone: LeaderState = { leader: 1, leaderEpoch: 5, partitionEpoch: 0, replicas: [1], inSyncReplicas: [1] };

test("queued appends run as soon as the epoch ends", () => {
  const log = new LogInMemory();
  const orders = new Partition("orders", log, topicConfig);
  orders.lead(alone);
  const found: string[] = [];
  log.full = new Promise(() => {});
  const next = () => orders.whenWritable(100, () => found.push(orders.led(undefined).kind));
  next();
  orders.lead({ ...alone, leaderEpoch: 6, partitionEpoch: 1 });
  next();
  expect(found).toEqual(["failed"]);
  orders.close({ code: "UNKNOWN_TOPIC_ID", message: "deleted" });
  expect(found).toEqual(["failed", "failed"]);
});

test("a partition is blocked by its log or by a pending truncation", async () => {
  const log = new LogInMemory();
  const orders = new Partition("orders", log, topicConfig);
  log.fill(4, 4);
  log.isStalled = true;
  expect(orders.isBlocked).toBe(true);
  log.isStalled = false;
  const { truncateTo } = log;
  let isRefused = true;
  log.truncateTo = async (end) =>
    isRefused ? Promise.reject(new ClusterError("KAFKA_STORAGE_ERROR", "not now")) : truncateTo.call(log, end);
  const cut = orders
    .follow({ leader: 2, leaderEpoch: 5 })!
    .truncate({ kind: "truncate", end: toOffset(1) }, () => Promise.resolve());
  orders.lead({ ...alone, leaderEpoch: 6 });
  expect([orders.role, orders.isBlocked]).toEqual(["idle", true]);
  isRefused = false;
  await cut;
  await Promise.resolve();
  expect([orders.role, orders.isBlocked]).toEqual(["leader", false]);
});
