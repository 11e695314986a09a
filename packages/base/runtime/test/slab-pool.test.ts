import { InvariantError } from "@varve/model";
import { expect, test, vi } from "vitest";
import { isLeased, lease, release, retain } from "../src/leases.ts";
import { keepSlabs, reuseSlabs } from "../src/node/slab-reuse.ts";
import { keep, SlabPool, slabBytesMax, slabBytesMin, slabs } from "../src/slab-pool.ts";

test("a buffer is freed by its last release, through any view", () => {
  const bytes = new Uint8Array(100);
  const free = vi.fn();
  lease(bytes.buffer, free);
  retain(bytes.subarray(10, 20));
  release(bytes);
  expect(free).not.toHaveBeenCalled();
  release(bytes.subarray(50));
  expect(free).toHaveBeenCalledOnce();
  expect(() => retain(bytes)).toThrow(InvariantError);
  expect(() => release(bytes)).toThrow(InvariantError);
});

test("a slab is reused only after its last release", () => {
  const pool = new SlabPool();
  reuseSlabs(pool);
  const first = pool.take(100_000);
  retain(first);
  release(first);
  expect(pool.take(100_000).buffer === first.buffer).toBe(false);
  release(first);
  const again = pool.take(99_000);
  expect([again.buffer === first.buffer, again.length]).toEqual([true, 99_000]);
});

test.each([slabBytesMin, slabBytesMin + 1, 262_144, 262_145, 1_000_000, slabBytesMax])(
  "a slab for %i bytes wastes less than a fifth",
  (length) => {
    const slab = new SlabPool().take(length);
    expect([slab.length, isLeased(slab)]).toEqual([length, true]);
    expect(length / slab.buffer.byteLength).toBeGreaterThan(0.8);
  },
);

test.each([0, slabBytesMin - 1, slabBytesMax + 1])("%i bytes get ordinary memory", (length) => {
  const bytes = new SlabPool().take(length);
  release(bytes);
  release(bytes);
  expect([bytes.length, isLeased(bytes)]).toEqual([length, false]);
});

test("the pool keeps a bounded number of unused slabs", () => {
  const pool = new SlabPool();
  reuseSlabs(pool);
  const taken = Array.from({ length: 4 }, () => pool.take(slabBytesMax));
  for (const slab of taken) release(slab);
  const buffers = new Set(taken.map(({ buffer }) => buffer));
  expect(taken.filter(() => buffers.has(pool.take(slabBytesMax).buffer)).length).toBe(2);
});

test("keeping a view retains its slab, unless the view is a small part of it", () => {
  const slab = slabs.take(1_000_000).fill(1);
  const [half, sliver] = [keep(slab.subarray(500_000)), keep(slab.subarray(0, 20_000))];
  release(slab);
  expect([half.buffer === slab.buffer, half.at(-1)]).toEqual([true, 1]);
  release(half);
  expect([slab.includes(1), sliver.length, sliver.every((byte) => byte === 1)]).toEqual([false, 20_000, true]);
});

test("in tests, a released slab no longer holds its bytes", () => {
  const slab = slabs.take(slabBytesMin).fill(1);
  release(slab);
  expect(slab.includes(1)).toBe(false);
});

test("a slab of a new size replaces unused slabs of other sizes, down to a reserve", () => {
  const pool = new SlabPool();
  reuseSlabs(pool);
  const old = Array.from({ length: 48 }, () => pool.take(262_144));
  const inUse = old.pop()!;
  for (const slab of old) release(slab);
  const remaining = () => old.filter(({ buffer }) => buffer.byteLength > 0).length;
  pool.take(1_048_576);
  expect(remaining()).toBe(43);
  for (let count = 0; count < 20; count++) pool.take(1_048_576);
  expect(remaining()).toBe(16);
  expect(inUse.length).toBe(262_144);
});

test("with raised limits, a burst of large slabs is reused whole, also after another size was taken", () => {
  const pool = new SlabPool();
  reuseSlabs(pool);
  pool.keepUnused(67_108_864);
  const burst = Array.from({ length: 6 }, () => pool.take(8_388_608));
  for (const slab of burst) release(slab);
  pool.take(4_194_304);
  const buffers = new Set(burst.map(({ buffer }) => buffer));
  expect(burst.filter(() => buffers.has(pool.take(8_388_608).buffer)).length).toBe(6);
});

test("a copying command reuses one slab for every size up to its power of two", () => {
  const pool = new SlabPool();
  keepSlabs(67_108_864, pool);
  const first = pool.take(2_200_000);
  release(first);
  expect(pool.take(4_194_304).buffer === first.buffer).toBe(true);
});
