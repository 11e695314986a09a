// The leases of a connection's outgoing frames.

import { lease, release, releaseAll, retainAll, slabBytesMin } from "@varve/runtime";
import { expect, test, vi } from "vitest";
import { OutputMemory } from "../src/output-memory.ts";
import { OutputQueue } from "../src/output-queue.ts";

test("a slab that its sender has released is freed once the socket has released it too", () => {
  const services = { outputMemory: new OutputMemory(), clock: { monotonicMs: () => 0 }, totals: { sentBytes: 0 } };
  const output = new OutputQueue(services, { labels: { sentBytes: 0 } });
  const slab = new Uint8Array(slabBytesMin);
  const free = vi.fn();
  lease(slab.buffer, free);
  output.add(slab);
  release(slab);
  output.flush({ write: retainAll });
  expect(free).not.toHaveBeenCalled();
  release(slab);
  expect(free).toHaveBeenCalledOnce();
});

test("joined frames return to the pool once the turn has ended and the socket has released them", () => {
  const memory = new OutputMemory();
  const frames = Array.from({ length: 20 }, () => new Uint8Array(1_024).fill(7));
  const chunks = memory.join(frames, false);
  retainAll(chunks);
  memory.endTurn();
  expect(new Set(chunks[0])).toEqual(new Set([7]));
  releaseAll(chunks);
  expect(() => retainAll(chunks)).toThrow("after its last release");
});
