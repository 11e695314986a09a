// The trees, maps and heaps in scratch pages hold what their counterparts in memory do, also on a failing disk.

import { InvariantError } from "@varve/model";
import { Random } from "@varve/sim";
import { beforeEach, expect, test, vi } from "vitest";
import { queueLimits } from "../../src/queues/index.ts";
import { KeyTable } from "../../src/queues/partition/key-table.ts";
import { PageTree } from "../../src/queues/spill/page-tree.ts";
import { Scratch } from "../../src/queues/spill/scratch.ts";
import { SpillHeap } from "../../src/queues/spill/spill-heap.ts";
import { SpillBlockMap } from "../../src/queues/spill/spill-map.ts";
import { MemoryScratchPorts } from "./memory-scratch.ts";
import { range } from "./random-operations.ts";

const ascending = (one, other) => one - other;

beforeEach(() => {
  vi.spyOn(queueLimits, "cachedScratchPagesMax", "get").mockReturnValue(32);
  return () => vi.restoreAllMocks();
});

function open() {
  const ports = new MemoryScratchPorts();
  const scratch = new Scratch(ports);
  return { ports, scratch, pages: scratch.newPages() };
}

function minorsOf(tree: PageTree): number[] {
  const minors = [];
  tree.scan(-Infinity, 0, (_, minor) => minors.push(minor) > 0);
  return minors;
}

test("a tree of three levels has the keys of a set, and closes its file once it is empty", () => {
  const { ports, scratch, pages } = open();
  const [tree, model, random] = [new PageTree(pages, 496), new Set<number>(), new Random(1)];
  for (const addedShare of [0.9, 0.05, 0.7]) {
    for (const _ of range(6_000)) {
      const key = random.integer(-1_500, 1_500);
      if (random.chance(addedShare)) {
        tree.add(key >> 3, key);
        model.add(key);
      } else expect(tree.delete(key >> 3, key)).toBe(model.delete(key));
    }
    const sorted = [...model].sort(ascending);
    expect(minorsOf(tree)).toEqual(sorted);
    for (const key of range(300).map((at) => 10 * at - 1_500))
      expect(tree.ceiling(key >> 3, key)?.[1]).toBe(sorted.find((other) => other >= key));
  }
  expect(tree.root[1]).toBe(2);
  for (const key of model) tree.delete(key >> 3, key);
  expect({ files: ports.files.size, bytes: scratch.bytes }).toEqual({ files: 0, bytes: 0 });
});

test("a map has the same values wherever they are", () => {
  const { pages } = open();
  const map = new SpillBlockMap({ chunkBytes: 16, encode: (bytes) => bytes, decode: (bytes) => bytes });
  const [model, random] = [new Map(), new Random(2)];
  for (const step of range(3_000)) {
    const key = random.below(200) * 2 ** 40;
    const choice = random.below(10);
    if (choice < 4) {
      model.set(key, new Uint8Array(random.pick([0, 1, 16, 17, 3_000])).fill(step));
      map.set(key, model.get(key));
    } else if (choice < 6) expect(map.delete(key)).toBe(model.delete(key));
    else if (choice < 9) expect(map[random.pick(["get", "peek"])](key)?.join()).toBe(model.get(key)?.join());
    else map.spill(pages);
    expect(map.has(key)).toBe(model.has(key));
  }
  expect(map.spilledSize).toBeGreaterThan(50);
  expect([...map.keysFrom(0)]).toEqual([...model.keys()].sort(ascending));
});

test("a long heap is encoded in steps, and keeps its order", () => {
  const { pages } = open();
  const ranks = range(5_000).map((at) => (at * 7_919) % 5_003);
  let heap = new SpillHeap();
  for (const rank of ranks) heap.push(rank, rank);
  const attempts = range(5).map(() => heap.encode(pages));
  expect(attempts.map((numbers) => numbers?.length)).toEqual([undefined, undefined, undefined, undefined, 5]);
  heap = SpillHeap.decode(attempts[4]!, pages);
  expect(ranks.map(() => heap.pop())).toEqual(ranks.toSorted(ascending));
  expect(heap.size).toBe(0);
});

test("a key table that has split spills all its entries, and still changes them", () => {
  const { pages } = open();
  const table = new KeyTable();
  for (const key of range(20_000)) table.add(key, key + 1);
  while (table.spill(pages) > 0);
  expect(table.bytes).toBe(0);
  table.set(1, 0);
  table.add(2, 7);
  table.delete(3);
  table.deleteEntry(4, 5);
  expect(range(6).map((key) => table.all(key).sort())).toEqual([[1], [0], [3, 7], [], [], [6]]);
  expect(range(20_000).filter((key) => table.get(key) !== key + 1)).toEqual([1, 2, 3, 4]);
});

test("pages that cannot be written stay in memory until the disk takes them", () => {
  const { ports, scratch, pages } = open();
  const tree = new PageTree(pages, 496);
  ports.writes = "fail";
  for (const key of range(1_000)) tree.add(0, key);
  expect(scratch.flush()?.kind).toBe("no-space");
  expect(scratch.memoryBytes).toBeGreaterThan(scratch.bytes);
  ports.writes = "succeed";
  expect(scratch.flush()).toBeUndefined();
  expect(scratch.memoryBytes).toBeLessThan(scratch.bytes / 5);
  expect(minorsOf(tree)).toEqual(range(1_000));
});

test("after a failed write, reads do not fill the memory", () => {
  const { ports, scratch, pages } = open();
  const tree = new PageTree(pages, 496);
  for (const key of range(4_000)) tree.add(0, key);
  ports.writes = "fail";
  expect(minorsOf(tree)).toEqual(range(4_000));
  expect(scratch.memoryBytes).toBeLessThan(scratch.bytes / 5);
});

test("a lost write is detected, although the page's old content is valid", () => {
  const { ports, pages } = open();
  const tree = new PageTree(pages, 496);
  for (const key of range(1_000)) tree.add(0, key);
  minorsOf(tree);
  minorsOf(tree);
  tree.delete(0, 1);
  ports.writes = "are lost";
  // Lookups of the other keys evict the changed page, which a scan does not.
  const lookUpAll = () => range(1_000).map((key) => tree.ceiling(0, key));
  expect(() => [lookUpAll(), lookUpAll()]).toThrow(InvariantError);
});
