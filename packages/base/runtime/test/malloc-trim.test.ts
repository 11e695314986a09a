import { describe, expect, onTestFinished, test, vi } from "vitest";
import { DataPath } from "../src/node/data-path.ts";
import { startMallocTrim } from "../src/node/unsupported/malloc-trim.ts";
import { loadSystemCalls, missingSystemCalls } from "../src/node/unsupported/system-calls.ts";

/** Starts at 100 MB. @returns the number of trims so far, after a poll at each size. */
function trimsAt(sizes: readonly (number | undefined)[]): number[] {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const calls = loadSystemCalls();
  const trimHeap = vi.fn(calls.trimHeap);
  let megabytes: number | undefined = 100;
  startMallocTrim(
    new DataPath("native", { warn() {} }, () => ({ ...calls, trimHeap })),
    () => megabytes && megabytes * 1e6,
  );
  return sizes.map((size) => {
    megabytes = size;
    vi.advanceTimersByTime(2_000);
    return trimHeap.mock.calls.length;
  });
}

describe.runIf(missingSystemCalls() === undefined)("the heap is trimmed", () => {
  test("after the resident size has grown", () => {
    expect(trimsAt([102, 110, 110, 60, 70])).toEqual([0, 1, 1, 1, 2]);
  });

  test("again a minute later", () => {
    expect(trimsAt(new Array(31).fill(300)).slice(-2)).toEqual([1, 2]);
  });

  test("after a time without file descriptors", () => {
    expect(trimsAt([undefined, 110])).toEqual([0, 1]);
  });
});
