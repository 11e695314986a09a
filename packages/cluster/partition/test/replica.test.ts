// What a broker keeps of a partition from one epoch to the next.

import { toOffset } from "@varve/model";
import { expect, test } from "vitest";
import { Followership } from "../src/followership.ts";
import { Replica } from "../src/replica.ts";
import { clientBatch, LogInMemory } from "./log-in-memory.ts";
import { partitionOf, topicConfig } from "./stream-rig.ts";

const pause = async () => {};

test("a pending deletion spares records appended after a truncation", async () => {
  const log = new LogInMemory().fill(1, 1, 1, 1, 1);
  const replica = new Replica(log);
  const first = new Followership(replica, { leader: 2, leaderEpoch: 1 }, topicConfig, false, () => {});
  first.updateWatermarks(toOffset(5), toOffset(5), pause);
  await new Promise(setImmediate);
  expect(log.logStart).toBe(5);
  first.end();
  // An unclean election: the new leader has nothing, and begins at 0.
  const second = new Followership(replica, { leader: 3, leaderEpoch: 2 }, topicConfig, false, () => {});
  await second.truncate({ kind: "reset", start: toOffset(0) }, pause);
  const leader = new LogInMemory();
  for (let at = 0; at < 3; at += 1) {
    const batch = clientBatch();
    leader.appendAsLeader(batch, 2, 0);
    second.append(batch);
  }
  second.updateWatermarks(toOffset(3), toOffset(0), pause);
  await new Promise(setImmediate);
  expect([log.logStart, log.logEnd]).toEqual([0, 3]);
});

test("a pending deletion spares records appended as the new leader", async () => {
  const { log, partition } = partitionOf(0, { "min.insync.replicas": 1 });
  log.fill(1, 1, 1, 1, 1);
  // This replica lags: its leader has ten records, and deletes them all.
  partition.follow({ leader: 2, leaderEpoch: 1 })!.updateWatermarks(toOffset(10), toOffset(10), pause);
  await new Promise(setImmediate);
  expect([log.logStart, log.logEnd]).toEqual([5, 5]);
  // The other replicas are gone for good, and an operator has this one elected.
  partition.lead({ leader: 1, leaderEpoch: 2, partitionEpoch: 1, replicas: [1, 2], inSyncReplicas: [1] });
  const led = partition.led(undefined);
  if (led.kind !== "leader") throw new Error("it does not lead");
  for (let at = 0; at < 5; at += 1) led.leadership.append(clientBatch(), 0);
  log.syncTo(10);
  expect(led.leadership.highWatermark).toBe(10);
  partition.follow({ leader: 2, leaderEpoch: 3 })!.updateWatermarks(toOffset(10), toOffset(5), pause);
  await new Promise(setImmediate);
  expect([log.logStart, log.logEnd]).toEqual([5, 10]);
});

test("a pending deletion spares records replicated from the next leader", async () => {
  const { log, partition } = partitionOf(0);
  log.fill(1, 1, 1, 1, 1);
  partition.follow({ leader: 2, leaderEpoch: 1 })!.updateWatermarks(toOffset(10), toOffset(10), pause);
  await new Promise(setImmediate);
  // An operator has another replica elected, which ends at 7 and has deleted nothing.
  const second = partition.follow({ leader: 3, leaderEpoch: 2 })!;
  const leader = new LogInMemory().fill(1, 1, 1, 1, 1);
  for (let at = 5; at < 10; at += 1) {
    const batch = clientBatch();
    leader.appendAsLeader(batch, 2, 0);
    second.append(batch);
  }
  second.updateWatermarks(toOffset(10), toOffset(0), pause);
  await new Promise(setImmediate);
  expect([log.logStart, log.logEnd]).toEqual([5, 10]);
});
