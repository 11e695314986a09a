// Scheduling of repairs, and what a leader does while its sources cannot help.

import type { IntactBatchesQuery } from "@varve/api";
import type { RepairSource } from "@varve/log";
import type { PartitionImage } from "@varve/metadata";
import { type Offset, type PartitionId, toTopicId } from "@varve/model";
import { createWorld } from "@varve/sim";
import { expect, test } from "vitest";
import { Repairs, type RepairsOptions, repairBackoffMsMax } from "../src/repair/repairs.ts";

const idOf = (partition: number): PartitionId => ({ topicId: toTopicId("AAAAAAAAAAAAAAAAAAAAAQ"), partition });
const range = { from: 3 as Offset, below: 4 as Offset };
const nothing = { copies: [], cleanedOffset: 0 as Offset, targetOffset: 0 as Offset };
const state: PartitionImage = {
  replicas: [1, 2],
  inSyncReplicas: [1, 2],
  eligibleReplicas: [],
  targetReplicas: [],
  leader: 1,
  leaderEpoch: 3,
  partitionEpoch: 7,
};

/** Broker 1, whose logs stay corrupt. @param readPeer broker 2's response. */
function leader(readPeer: (query: IntactBatchesQuery) => ReturnType<RepairsOptions["readFrom"]>) {
  const turn = () => new Promise<void>((done) => setImmediate(done));
  const world = createWorld({ seed: 1, turn, compression: {} as never });
  const attempts: { readonly partition: number; readonly atMs: number }[] = [];
  const resigned: unknown[] = [];
  let report: (id: PartitionId) => void = () => {};
  const logOf = ({ partition }: PartitionId) => ({
    corruptOffsets: [range],
    async repair(sources: readonly RepairSource[]) {
      attempts.push({ partition, atMs: world.nowMs });
      for (const source of sources) await source.read(range);
    },
  });
  const repairs = new Repairs({
    ...world.node("broker").ports,
    nodeId: 1,
    logs: {
      get: logOf as never,
      isCorrupt: () => true,
      onCorruption: (listener) => {
        report = listener;
      },
    },
    readFrom: async (nodeId, query) => (nodeId === 1 ? nothing : readPeer(query)),
    resign: async (replica) => resigned.push(replica),
    stateOf: () => state,
    highWatermarkOf: () => 10,
    closeSignal: new AbortController().signal,
  });
  repairs.start();
  return { world, repairs, attempts, resigned, find: (partition: number) => report(idOf(partition)) };
}

test("readers wait for the first attempt, and may skip a range that no replica has", async () => {
  const { world, repairs, attempts, resigned, find } = leader(async () => nothing);
  find(0);
  expect(repairs.isExpected(idOf(0), range.from)).toBe(true);
  await world.runFor(4 * repairBackoffMsMax);
  expect(repairs.isExpected(idOf(0), range.from)).toBe(false);
  const backoffs = attempts.slice(1).map(({ atMs }, at) => Math.round((atMs - attempts[at]!.atMs) / 1_000));
  expect(backoffs).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
  expect(resigned).toEqual([]);
});

test("a new finding is tried at once, while other logs retry against a stalled source", async () => {
  const { world, repairs, attempts, find } = leader(() => new Promise(() => {}));
  for (let partition = 0; partition < 20; partition++) find(partition);
  await world.runFor(2 * repairBackoffMsMax);
  expect(repairs.isExpected(idOf(0), range.from)).toBe(true);
  find(20);
  expect(attempts.at(-1)).toEqual({ partition: 20, atMs: world.nowMs });
});

test("a range is not lost while a quarantined copy offers batches that were not installed", async () => {
  let isOffered = true;
  const { world, repairs, find } = leader(async ({ isQuarantined }) =>
    isOffered && isQuarantined ? { ...nothing, copies: [new Uint8Array(61)] } : nothing,
  );
  find(0);
  await world.runFor(100);
  expect(repairs.isLost(idOf(0), range.from)).toBe(false);
  isOffered = false;
  await world.runFor(2_000);
  expect(repairs.isLost(idOf(0), range.from)).toBe(true);
});
