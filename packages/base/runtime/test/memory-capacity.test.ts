// How the limits of a process become the memory budgets of its nodes.

import { expect, test } from "vitest";
import { nodeMemoryCapacity, oldGenerationLimit, stateCapacity } from "../src/node/memory-capacity.ts";
import { scaledLimit } from "../src/state-memory.ts";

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

test.for([
  { heap: 1_024, container: 4_096, expected: 256 },
  { heap: 1_024, container: 2_048, expected: 134 },
  { heap: 256, container: 65_536, expected: 58 },
  { heap: 128, container: 256, expected: 16 },
])("a limit of 256 MiB is $expected with a heap of $heap in a container of $container", (node) => {
  const capacity = stateCapacity({ heapBytes: node.heap * 2 ** 20, totalBytes: node.container * 2 ** 20 });
  expect(Math.floor(scaledLimit(capacity, 2 ** 28) / 2 ** 20)).toBe(node.expected);
});
