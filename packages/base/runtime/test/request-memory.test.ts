// How the limits on bytes in progress share the memory outside a node's budget.

import { expect, test } from "vitest";
import { stateCapacity } from "../src/node/memory-capacity.ts";
import { RequestMemory } from "../src/request-memory.ts";

const mebibyte = 1_048_576;
const memoryOf = (heap: number, container: number) =>
  new RequestMemory(stateCapacity({ heapBytes: heap * mebibyte, totalBytes: container * mebibyte }));

test.for([
  { heap: 1_024, container: 4_096, expected: 256 },
  { heap: 1_024, container: 2_048, expected: 169 },
  { heap: 256, container: 65_536, expected: 58 },
  { heap: 128, container: 256, expected: 16 },
])("a limit of 256 MiB is $expected with a heap of $heap in a container of $container", (node) => {
  const { max } = memoryOf(node.heap, node.container).allowance(256 * mebibyte);
  expect(Math.floor(max / mebibyte)).toBe(node.expected);
});

test("a limit shrinks while another is in use, keeps 1 MiB, and recovers", () => {
  const memory = memoryOf(1_024, 2_048);
  const uploads = memory.allowance(256 * mebibyte);
  const responses = memory.allowance(256 * mebibyte);
  expect(responses.max).toBe(169 * mebibyte);
  uploads.held = 101 * mebibyte;
  expect(responses.max).toBe(119 * mebibyte);
  expect(uploads.max).toBe(169 * mebibyte);
  uploads.held = 1_000 * mebibyte;
  expect(responses.max).toBe(mebibyte);
  uploads.held = 0;
  expect(responses.max).toBe(169 * mebibyte);
});
