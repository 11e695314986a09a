// When an idle relay polls.

import { setTimeout } from "node:timers/promises";
import { beforeEach, expect, test, vi } from "vitest";
import { LocalRelays } from "../src/outbox/local-relays.ts";

vi.mock("node:timers/promises", () => ({ setTimeout: vi.fn() }));

const { signal } = new AbortController();

beforeEach(() => {
  vi.useFakeTimers();
  vi.mocked(setTimeout).mockImplementation(
    (ms, _value, options) =>
      new Promise((resolve, reject) => {
        globalThis.setTimeout(resolve, ms);
        options!.signal!.addEventListener("abort", reject);
      }),
  );
  return () => void vi.useRealTimers();
});

/** Polls for ever without finding a row. @returns the times of the polls. */
function pollIdly(local: LocalRelays): number[] {
  const times: number[] = [];
  const sentMs = performance.now();
  void (async () => {
    for (;;) {
      await local.waitForPoll(sentMs, 0, signal);
      times.push(performance.now());
    }
  })();
  return times;
}

test("a relay polls once a second after ten idle seconds", async () => {
  const times = pollIdly(new LocalRelays());
  await vi.advanceTimersByTimeAsync(20);
  expect(times.splice(0)).toHaveLength(10);
  await vi.advanceTimersByTimeAsync(12_000);
  times.length = 0;
  await vi.advanceTimersByTimeAsync(60_000);
  expect(times).toHaveLength(60);
});

test("a row of the same process makes it poll at once, and often until the row has committed", async () => {
  const local = new LocalRelays();
  const times = pollIdly(local);
  await vi.advanceTimersByTimeAsync(60_000);
  times.length = 0;
  local.noteAdded();
  await vi.advanceTimersByTimeAsync(20);
  expect(times.length).toBeGreaterThanOrEqual(10);
});

test.each([
  { when: "during a quick poll", pollMs: 1, waitsMs: 0 },
  { when: "during a slow poll", pollMs: 200, waitsMs: 200 },
])("after a transaction that ends $when, the next poll waits $waitsMs ms", async ({ pollMs, waitsMs }) => {
  const local = new LocalRelays();
  await vi.advanceTimersByTimeAsync(60_000);
  local.noteEnded();
  await vi.advanceTimersByTimeAsync(pollMs);
  const startMs = performance.now();
  const waited = local.waitForPoll(0, pollMs, signal).then(() => performance.now() - startMs);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await waited).toBe(waitsMs);
});

test("the end of a transaction ends even the shortest wait, once", async () => {
  const local = new LocalRelays();
  const times = pollIdly(local);
  await vi.advanceTimersByTimeAsync(1);
  local.noteEnded();
  await vi.advanceTimersByTimeAsync(0);
  expect(times).toHaveLength(1);
});
