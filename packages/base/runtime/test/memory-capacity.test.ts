// How the limits of a process become the memory budgets of its nodes.

import { expect, test } from "vitest";
import { cgroupMemoryBytes } from "../src/node/cgroups.ts";
import { nodeHeapGauge } from "../src/node/heap-gauge.ts";
import {
  nodeMemoryCapacity,
  oldGenerationLimit,
  processMemoryLimits,
  stateCapacity,
} from "../src/node/memory-capacity.ts";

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
  ["a parent's limit under v2", "0::/slice/app", { "slice/memory.max": "1000", "slice/app/memory.max": "max" }, 1_000],
  [
    "a limit under v1, and not a reservation",
    "4:memory:/task/app",
    { "memory/task/memory.limit_in_bytes": "4000", "memory/task/app/memory.soft_limit_in_bytes": "256" },
    4_000,
  ],
  ["the root's limit inside a container", "4:memory:/docker/abc", { "memory/memory.limit_in_bytes": "512" }, 512],
  ["no limit", "", {}, Number.POSITIVE_INFINITY],
] as const)("the cgroups' memory is %s", ([, membership, files, bytes]) => {
  const read = (path: string) =>
    path === "/proc/self/cgroup" ? membership : (files[path.replace("/sys/fs/cgroup/", "")] ?? "");
  expect(cgroupMemoryBytes(read)).toBe(bytes);
});

test("the setting replaces the container's limit, and a node's processes divide it", () => {
  expect(processMemoryLimits(2, 1_024 * mebibyte).totalBytes).toBe(512 * mebibyte);
});

test("the heap gauge reports a collection that it has started, after which garbage is gone", async () => {
  const gauge = nodeHeapGauge()!;
  const collect = () =>
    new Promise<number>((resolve) => {
      const watch = gauge.watch(() => {
        watch[Symbol.dispose]();
        resolve(gauge.read().heapBytes);
      });
      nodeHeapGauge()!.collect();
    });
  const kept = Array.from({ length: 10 }, () => new Array(1_000_000).fill(0));
  const fullBytes = await collect();
  kept.length = 0;
  await expect.poll(collect, { timeout: 30_000 }).toBeLessThan(fullBytes - 30 * mebibyte);
});
