// The platform's clock and entropy: what the ports promise, without a bound on how late a timer may be.

import { alignedDelayMs, untilTickMs } from "@varve/runtime";
import { nodeClock, nodeEntropy, repeatInBackground } from "@varve/runtime/node";
import { expect, onTestFinished, test, vi } from "vitest";

test("a timer never fires early, whatever the fraction of its delay", async () => {
  const early: number[] = [];
  await Promise.all(
    Array.from({ length: 200 }, (_, at) => {
      const delayMs = at / 5;
      const startMs = nodeClock.monotonicMs();
      return new Promise<void>((resolve) =>
        nodeClock.setTimer(delayMs, () => {
          const passedMs = nodeClock.monotonicMs() - startMs;
          if (passedMs < delayMs) early.push(passedMs - delayMs);
          resolve();
        }),
      );
    }),
  );
  expect(early).toEqual([]);
});

test("periodic timers meet on multiples of their intervals, and a late tick does not bring the next one close", () => {
  const dueMs = (nowMs: number, intervalMs: number) =>
    nowMs + untilTickMs({ ...nodeClock, monotonicMs: () => nowMs }, intervalMs);
  expect([dueMs(451.5, 50), dueMs(402, 100), dueMs(250, 250)]).toEqual([500, 500, 500]);
  expect([dueMs(474, 50), dueMs(499, 50)]).toEqual([500, 550]);
});

test("background checks meet on multiples of 50 ms, and are never later than asked", () => {
  const dueMs = (nowMs: number, delayMs: number) =>
    nowMs + alignedDelayMs({ ...nodeClock, monotonicMs: () => nowMs }, delayMs);
  expect([dueMs(400, 600), dueMs(449.5, 600), dueMs(910, 100)]).toEqual([1_000, 1_000, 1_000]);
  expect([dueMs(449, 50), dueMs(449, 125)]).toEqual([499, 574]);
});

test("a background check repeats until it cancels itself", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let checks = 0;
  const timer = repeatInBackground(600, () => ++checks === 3 && timer.cancel());
  vi.advanceTimersByTime(1_500);
  expect(checks).toBe(2);
  vi.advanceTimersByTime(6_000);
  expect(checks).toBe(3);
});

test("timeouts end on Node's next millisecond after the deadline, also if the first clock reading was slow", async () => {
  // Node's milliseconds begin 0.75 ms before those of `performance.now()`.
  let nowMs = 10;
  vi.spyOn(process.hrtime, "bigint").mockImplementation(() => {
    const nanos = BigInt((nowMs + 0.75) * 1e6);
    nowMs = 10.5;
    return nanos;
  });
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  onTestFinished(() => void vi.restoreAllMocks());
  // The query makes Node evaluate the module again, with these readings.
  const { timeoutMsOf } = await import("../src/node/clock.ts?slow-first-reading");
  expect(timeoutMsOf(49.5, 100)).toBe(51);
});

test("a cancelled timer never fires, also when it is due", async () => {
  let fired = false;
  const timer = nodeClock.setTimer(1, () => (fired = true));
  const startMs = nodeClock.monotonicMs();
  while (nodeClock.monotonicMs() - startMs < 5);
  timer.cancel();
  timer.cancel();
  await new Promise<void>((resolve) => nodeClock.setTimer(5, resolve));
  expect(fired).toBe(false);
});

test("a delay longer than the platform's timers can take does not fire at once", async () => {
  let fired = false;
  const timer = nodeClock.setTimer(3_000_000_000, () => (fired = true));
  await new Promise<void>((resolve) => nodeClock.setTimer(10, resolve));
  timer.cancel();
  expect(fired).toBe(false);
});

test("a deferred callback runs after the current turn", async () => {
  const order: string[] = [];
  const done = new Promise<void>((resolve) =>
    nodeClock.defer(() => {
      order.push("deferred");
      resolve();
    }),
  );
  order.push("now");
  await Promise.resolve();
  order.push("microtask");
  await done;
  expect(order).toEqual(["now", "microtask", "deferred"]);
});

test("wall time is a whole number of milliseconds", () => {
  expect(Number.isInteger(nodeClock.wallMs())).toBe(true);
});

test("entropy is uniform over 32 bits and fresh in every call", () => {
  const entropy = nodeEntropy();
  const values = Array.from({ length: 10_000 }, () => entropy.u32());
  expect(new Set(values).size).toBeGreaterThan(9_990);
  expect(values.every((value) => Number.isInteger(value) && value >= 0 && value < 2 ** 32)).toBe(true);
  // Each of the 32 bits is set in about half of the values: six standard deviations are 300.
  for (let bit = 0; bit < 32; bit++) {
    const set = values.filter((value) => (value / 2 ** bit) & 1).length;
    expect(Math.abs(set - 5_000)).toBeLessThan(300);
  }
  const [first, second] = [entropy.bytes(16), entropy.bytes(16)];
  expect(first).toHaveLength(16);
  expect(first).not.toEqual(second);
});
