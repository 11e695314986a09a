// Which log may replace that of the last eligible replica.

import type { LogPosition } from "@varve/api";
import { expect, test } from "vitest";
import { mostComplete } from "../src/decide/unclean-recovery.ts";

const own = { logStart: 10, logEnd: 50, durableEnd: 50, lastEpoch: 3, epochEnd: 50 } as LogPosition;

test.each([
  ["an equal log does not win", [{}], undefined],
  ["the longest extension wins", [{ logEnd: 60 }, { logEnd: 70 }], 1],
  ["a later epoch beats a longer log", [{ logEnd: 90 }, { logEnd: 60, lastEpoch: 4 }], 1],
  ["a log that starts past the end wins", [{ logStart: 50, logEnd: 60, epochEnd: 0 }], 0],
  ["a diverging log does not win", [{ logEnd: 90, lastEpoch: 4, epochEnd: 49 }], undefined],
  ["a log that missed a deletion does not win", [{ logStart: 0, logEnd: 90 }], undefined],
  ["a log with less on disk does not win", [{ logEnd: 90, durableEnd: 49 }], undefined],
])("%s", (_, rivals, winner) => {
  expect(mostComplete(own, new Map(rivals.map((rival, node) => [node, { ...own, ...rival } as LogPosition])))).toBe(
    winner,
  );
});
