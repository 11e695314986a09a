// How the limits of a process become the memory budgets of its nodes.

import { expect, test } from "vitest";
import { nodeMemoryCapacity, oldGenerationLimit, stateCapacity } from "../src/node/memory-capacity.ts";

const mebibyte = 1_048_576;

test("the young generation does not count, and the last flag wins", () => {
  expect(oldGenerationLimit(448 * mebibyte, "--max-old-space-size=64 --max_old_space_size=256")).toBe(256 * mebibyte);
  expect(oldGenerationLimit(4_288 * mebibyte, "")).toBe(4_096 * mebibyte);
});

test("a tiny process still has a budget", () => {
  const capacity = stateCapacity({ heapBytes: 40 * mebibyte, totalBytes: 128 * mebibyte });
  expect(capacity).toEqual({ heapBytes: 5 * mebibyte, totalBytes: 16 * mebibyte });
});

test("a node lacks what the other nodes of its process use", () => {
  const limits = { heapBytes: 1_024 * mebibyte, totalBytes: 2_048 * mebibyte };
  const whole = stateCapacity(limits);
  expect(nodeMemoryCapacity(limits)({ heapBytes: 100, bufferBytes: 20 })).toEqual(whole);
  expect(nodeMemoryCapacity(limits)({ heapBytes: 0, bufferBytes: 0 })).toEqual({
    heapBytes: whole.heapBytes - 100,
    totalBytes: whole.totalBytes - 120,
  });
});
