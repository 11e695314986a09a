// A checkpointed high watermark counts only for the records that it was taken from.

import { type Offset, toTopicId } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { createWorld, noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { HighWatermarkCheckpoint } from "../src/directory/high-watermark-checkpoint.ts";
import { EpochCache } from "../src/layout/epochs.ts";
import type { PartitionLog } from "../src/log.ts";

/** @param records one digit per record: its leader epoch. */
function logOf(records: string): PartitionLog {
  const epochs = new EpochCache([...records].map((epoch, at) => ({ epoch: Number(epoch), startOffset: at as Offset })));
  const id = { topicId: toTopicId("dmFydmUtc21hbGwtd29ybA"), partition: 0 };
  return {
    id,
    logStart: 0,
    latestEpoch: epochs.latest,
    endOfEpoch: (epoch) => epochs.endOf(epoch, records.length as Offset),
  } as PartitionLog;
}

test.each([
  ["is unchanged", "113355", 4],
  ["lost its uncommitted tail", "1133", 4],
  ["has more of the same epoch", "113333", 4],
  ["lost a committed record", "113", 3],
  ["was rewritten from offset 3", "113666", 3],
  ["has another history", "111111", undefined],
  ["is empty", "", undefined],
])("high watermark 4 of 113355, in a log that %s (%s), is restored as %s", async (_, records, expected) => {
  using world = createWorld({
    seed: 1,
    turn: () => new Promise(setImmediate),
    compression: nodeCompression,
    faults: noFaults,
  });
  const log = logOf("113355");
  const options = {
    logs: { get: () => log },
    replicas: () => [{ log, highWatermark: 4 as Offset }],
    onDiskFailure: () => expect.fail(),
  };
  const { ports } = world.node("broker");
  const open = () => world.run(HighWatermarkCheckpoint.open(ports, options));
  await world.run((await open()).close());
  expect((await open()).restore(logOf(records))).toBe(expected);
});
