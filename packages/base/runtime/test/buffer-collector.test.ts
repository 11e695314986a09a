import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { BufferCollector, deadBufferBytesMax } from "../src/node/unsupported/buffer-collector.ts";
import { isDisabled } from "../src/node/unsupported/switch.ts";

function fixture() {
  const heap = { now: 5_000_000, collections: 0, bytes: () => heap.now, collectYoung: () => void heap.collections++ };
  const collector = new BufferCollector(heap);
  collector.poll();
  return { heap, collector };
}

test("collects once buffers have grown by the limit, and not again for those that stay alive", () => {
  const { heap, collector } = fixture();
  heap.now += deadBufferBytesMax - 1;
  collector.poll();
  expect(heap.collections).toBe(0);
  heap.now += 1;
  collector.poll();
  collector.poll();
  expect(heap.collections).toBe(1);
});

test("counts growth from the lowest reading", () => {
  const { heap, collector } = fixture();
  heap.now = 1_000_000;
  collector.poll();
  heap.now += deadBufferBytesMax;
  collector.poll();
  expect(heap.collections).toBe(1);
});

test("polls often only while buffers are allocated fast", () => {
  const { heap, collector } = fixture();
  const delayAfter = (growth: number) =>
    Array.from({ length: 10 }, () => {
      heap.now += growth;
      return collector.poll();
    }).at(-1);
  expect([delayAfter(0), delayAfter(4_000_000), delayAfter(1_000)]).toEqual([250, 2, 250]);
});

test.skipIf(isDisabled("buffer-collector"))("frees dead buffers in a real process, and lets it exit", () => {
  const source = `
    import { setTimeout as sleep } from "node:timers/promises";
    import { startBufferCollector } from "${new URL("../src/node/unsupported/buffer-collector.ts", import.meta.url).href}";
    const held = () => process.memoryUsage().arrayBuffers;
    gc();
    startBufferCollector();
    const before = held();
    for (let count = 0; count < 24; count++) Buffer.allocUnsafeSlow(1_048_576);
    const peak = held();
    // V8's own idle collection would come only after 8 s.
    for (let waits = 0; waits < 60 && held() - before > 20_000_000; waits++) await sleep(100);
    console.log(peak - before > 20_000_000, held() - before > 20_000_000);
  `;
  const { stdout, status } = spawnSync(process.execPath, ["--expose-gc", "--input-type=module", "-e", source], {
    encoding: "utf8",
    timeout: 60_000,
  });
  expect([stdout, status]).toEqual(["true false\n", 0]);
});
