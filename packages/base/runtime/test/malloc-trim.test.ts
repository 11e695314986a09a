import { expect, onTestFinished, test, vi } from "vitest";
import { DataPath } from "../src/node/data-path.ts";
import { startMallocTrim } from "../src/node/malloc-trim.ts";
import { loadSystemCalls, missingSystemCalls } from "../src/node/system-calls.ts";

test.runIf(missingSystemCalls() === undefined)("trims only after the resident size has grown", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const calls = loadSystemCalls();
  const trimHeap = vi.fn(calls.trimHeap);
  let megabytes = 100;
  startMallocTrim(new DataPath("native", { warn() {} }, () => ({ ...calls, trimHeap })), () => megabytes * 1e6);
  const counts = [102, 110, 110, 60, 70].map((next) => {
    megabytes = next;
    vi.advanceTimersByTime(2_000);
    return trimHeap.mock.calls.length;
  });
  expect(counts).toEqual([0, 1, 1, 1, 2]);
});
