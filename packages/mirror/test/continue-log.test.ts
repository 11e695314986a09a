// The bytes of a fetch become batches that continue a log without a hole.

import { buildGapBatch, readBatchHeader, walkBatches } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { CopyError, continueLog } from "../src/copying/continue-log.ts";

const batch = (baseOffset: number, lastOffset: number, leaderEpoch: number) =>
  buildGapBatch({ baseOffset, lastOffset, leaderEpoch, maxTimestamp: 1 }, nodeCompression);
const noLimits = { offset: Number.MAX_SAFE_INTEGER, epoch: 100 };

/** Each batch as "first-last@epoch", with "gap" before those that were added. */
function continued(batches: Uint8Array[], offset: number, limits = {}): string[] {
  const pieces = continueLog(Buffer.concat(batches), { offset, epoch: 0 }, { ...noLimits, ...limits }, nodeCompression);
  const texts = [];
  for (const piece of pieces) {
    walkBatches(piece, (at) => {
      const { baseOffset, lastOffset, leaderEpoch, maxTimestamp } = readBatchHeader(piece, at);
      texts.push(`${maxTimestamp < 0 ? "gap " : ""}${baseOffset}-${lastOffset}@${leaderEpoch}`);
    });
  }
  return texts;
}

test("holes get gap batches in the epoch of what follows, and known and incomplete batches are dropped", () => {
  const batches = [
    batch(0, 4, 1),
    batch(5, 9, 1),
    batch(20, 21, 3),
    batch(22, 22, 3),
    batch(23, 30, 3).subarray(0, 40),
  ];
  expect(continued(batches, 5)).toEqual(["5-9@1", "gap 10-19@3", "20-21@3", "22-22@3"]);
});

test("a hole of over 2^31 offsets takes several gap batches, and an absurd one pauses the topic", () => {
  expect(continued([batch(2 ** 31 + 5, 2 ** 31 + 5, 0)], 0)).toHaveLength(3);
  expect(() => continued([batch(2 ** 50, 2 ** 50, 0)], 0)).toThrow(CopyError);
});

test("copying stops at the limit, and before an epoch that the leader has not passed", () => {
  const batches = [batch(0, 4, 1), batch(5, 9, 7)];
  expect(continued(batches, 0, { offset: 5 })).toEqual(["0-4@1"]);
  expect(continued(batches, 0, { epoch: 7 })).toEqual(["0-4@1"]);
});

test("a batch without a leader epoch takes that of its predecessor", () => {
  expect(continued([batch(0, 0, -1), batch(1, 1, 2), batch(2, 2, -1)], 0)).toEqual(["0-0@0", "1-1@2", "2-2@2"]);
});

test("an old message format pauses the topic, and garbage is retried", () => {
  const withMagic = (magic: number) => batch(0, 0, 0).with(16, magic);
  expect(() => continued([withMagic(1)], 0)).toThrow(CopyError);
  expect(() => continued([withMagic(9)], 0)).toThrow(expect.objectContaining({ code: "CORRUPT_MESSAGE" }));
});
