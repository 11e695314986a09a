// When a node starts on a full disk.

import { DiskError } from "@varve/runtime";
import { expect, test } from "vitest";
import { waitForDiskSpace } from "../src/wait-for-disk-space.ts";

const mebibyte = 1_048_576;

test.each([
  { ballastBytes: undefined, startsAtBytes: mebibyte },
  { ballastBytes: mebibyte / 4, startsAtBytes: (3 * mebibyte) / 4 },
  { ballastBytes: 8 * mebibyte, startsAtBytes: 0 },
])("with a ballast of $ballastBytes, a node starts at $startsAtBytes free bytes", async (row) => {
  let freeBytes = 0;
  const disk = {
    space: async () => ({ freeBytes }),
    async open(path) {
      if (row.ballastBytes === undefined) throw new DiskError("not-found", path, "no such file");
      return { size: row.ballastBytes, async close() {} };
    },
  };
  const clock = {
    setTimer(_delayMs, callback) {
      freeBytes += mebibyte / 4;
      queueMicrotask(callback);
      return { cancel() {} };
    },
  };
  const logger = { warn() {}, info() {} };
  await waitForDiskSpace({ disk, clock, logger }, 100 * mebibyte, new AbortController().signal);
  expect(freeBytes).toBe(row.startsAtBytes);
});
