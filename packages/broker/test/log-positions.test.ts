// The fsyncs that precede a LogPositions response.

import type { PartitionLog } from "@varve/log";
import { ClusterError, toTopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { createWorld } from "@varve/sim";
import { expect, test } from "vitest";
import { concurrentSyncsMax, logPositions, syncWaitMsMax } from "../src/handlers/log-positions.ts";

const topicId = toTopicId("AAAAAAAAAAAAAAAAAAAAAQ");

/** Queries `count` logs that each hold five unsynced records. */
async function query(count: number, syncMs: number, error?: ClusterError) {
  using world = createWorld({
    seed: 1,
    turn: () => new Promise<void>((done) => setImmediate(done)),
    compression: {} as never,
  });
  const { clock } = world.node("broker").ports;
  let syncs = 0;
  const logs = Array.from({ length: count }, () => ({
    logStart: 0,
    logEnd: 5,
    durableEnd: 0,
    endOfEpoch: () => undefined,
    async sync() {
      syncs += 1;
      await sleep(clock, syncMs);
      if (error !== undefined) throw error;
      this.durableEnd = this.logEnd;
    },
  }));
  const store = {
    get: ({ partition }: PartitionLog["id"]) => logs[partition] as unknown as PartitionLog,
    isCorrupt: () => false,
  };
  const queries = logs.map((_, partition) => ({ id: { topicId, partition }, epoch: -1 }));
  const positions = await world.run(logPositions(store, clock, "incarnation", queries));
  const tookMs = world.nowMs;
  await world.runFor(10 * syncMs);
  return { durableEnds: positions.map(({ durableEnd }) => durableEnd), tookMs, syncs };
}

test("unsynced logs are fsynced before their positions are reported", async () => {
  expect((await query(40, 10)).durableEnds).toEqual(Array(40).fill(5));
});

test("a slow disk delays the response only until the timeout, after which no fsync starts", async () => {
  const { durableEnds, tookMs, syncs } = await query(40, 3_000);
  expect(durableEnds).toEqual(Array(40).fill(0));
  expect(tookMs).toBeCloseTo(syncWaitMsMax, -1);
  expect(syncs).toBe(concurrentSyncsMax);
});

test("a log whose fsync fails is reported with its old durable end", async () => {
  expect((await query(1, 10, new ClusterError("KAFKA_STORAGE_ERROR", "no space left"))).durableEnds).toEqual([0]);
});
