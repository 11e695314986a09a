// A disk stall is reported while it lasts.

import type { Logger } from "@varve/runtime";
import { expect, test } from "vitest";
import { commitMsMax, healthyMsMin, pollIntervalMs, StallDetector } from "../src/journal/stall-detector.ts";
import { append, durable, machine, open, partition, topicConfig } from "./harness.ts";

const silent: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, with: () => silent };

/**
 * Stalls successive appends for each of `stallsMs`.
 * @returns the times at which `syncStall` changed.
 */
async function toldAt(...stallsMs: readonly number[]): Promise<readonly (readonly [boolean, number])[]> {
  const under = machine();
  const told: (readonly [boolean, number])[] = [];
  await under.run(async (ports) => {
    const store = await open(ports);
    const log = await store.create(partition(0), "orders", topicConfig);
    const startedMs = ports.clock.monotonicMs();
    store.onSyncStall(() => told.push([store.syncStall !== undefined, ports.clock.monotonicMs() - startedMs]));
    for (const stallMs of stallsMs) {
      under.disk.stall(stallMs);
      await append(log);
      await durable(ports, log);
    }
    await new Promise<void>((resolve) => void ports.clock.setTimer(2 * healthyMsMin, resolve));
    expect(store.syncStall).toBeUndefined();
    await store.close();
  });
  return told;
}

test("only a very slow fsync is a stall, which ends after a healthy period", async () => {
  expect(await toldAt(commitMsMax - 100)).toEqual([]);
  const [begins, ends, ...more] = await toldAt(20_000);
  expect([begins![0], ends![0], more]).toEqual([true, false, []]);
  expect(begins![1]).toBeGreaterThanOrEqual(commitMsMax);
  expect(begins![1]).toBeLessThan(commitMsMax + 3 * pollIntervalMs);
  expect(ends![1]).toBeGreaterThanOrEqual(20_000 + healthyMsMin - 2 * pollIntervalMs);
});

test("a flapping disk stays reported as stalled", async () => {
  const told = await toldAt(4_000, 4_000, 4_000, 4_000);
  expect(told.map(([isStalled]) => isStalled)).toEqual([true, false]);
});

test("a paused process is not mistaken for a stalled disk", () => {
  let nowMs = 0;
  let look = () => {};
  const setTimer = (_: number, callback: () => void) => {
    look = callback;
    return { cancel: () => {} };
  };
  const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs, defer: () => {}, setTimer };
  const watch = new StallDetector({ clock, logger: silent, onStall: () => {} });
  watch.commitStarted(clock);
  nowMs = 60_000;
  look();
  expect([watch.commitMs, watch.stall]).toEqual([60_000, undefined]);
});
