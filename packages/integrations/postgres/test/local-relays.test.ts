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
