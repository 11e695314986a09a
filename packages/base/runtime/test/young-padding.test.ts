import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { isDisabled } from "../src/node/unsupported/switch.ts";
import { YoungPadding } from "../src/node/unsupported/young-padding.ts";

const mebibyte = 1_048_576;

describe.skipIf(isDisabled("young-padding"))("with a fake clock", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  function consume(padding: YoungPadding, mebibytesPerSecond: number, seconds: number, aliveMebibytes = 1): void {
    for (let count = 0; count < mebibytesPerSecond * seconds; count++) {
      vi.advanceTimersByTime(1_000 / mebibytesPerSecond);
      padding.consumed(mebibyte, aliveMebibytes * mebibyte);
    }
  }

  test.each([
    ["20.19.0", 0],
    ["22.12.0", 24],
    ["24.17.0", 120],
    ["26.10.0", 56],
  ])("a fast consumer on Node %s holds %i MiB", (version, mebibytes) => {
    const padding = new YoungPadding(version);
    consume(padding, 100, 2);
    expect(padding.youngBytes).toBe(mebibytes * mebibyte);
  });

  test("a consumer with a full prefetch buffer gets later collections", () => {
    const padding = new YoungPadding("26.10.0");
    consume(padding, 100, 2);
    consume(padding, 100, 2, 9);
    expect(padding.youngBytes).toBe(32 * mebibyte);
  });

  test("a slow consumer holds none", () => {
    const padding = new YoungPadding("26.10.0");
    consume(padding, 10, 20);
    expect(padding.youngBytes).toBe(0);
  });

  test("padding stays during a load and is freed after it", () => {
    const padding = new YoungPadding("26.10.0");
    consume(padding, 50, 15);
    vi.advanceTimersByTime(5_000);
    expect(padding.youngBytes).toBe(56 * mebibyte);
    vi.advanceTimersByTime(5_000);
    expect(padding.youngBytes).toBe(0);
  });
});

test.skipIf(isDisabled("young-padding"))("V8 frees a stream of buffers in young collections", async () => {
  const program = `
    import { GCProfiler } from "node:v8";
    import { reportConsumed } from ${JSON.stringify(new URL("../src/node/unsupported/young-padding.ts", import.meta.url))};
    const profiler = new GCProfiler();
    const kept = [];
    for (let count = 0; count < 4096; count++) {
      // By now V8 has raised the limit that a new heap starts with.
      if (count === 2048) profiler.start();
      const buffer = Buffer.allocUnsafeSlow(${mebibyte});
      if (count % 512 === 0) kept.push(buffer);
      reportConsumed(buffer.length, buffer.length);
      await new Promise(setImmediate);
    }
    console.log(JSON.stringify(profiler.stop().statistics.map(({ gcType }) => gcType)));`;
  // A background thread that frees the buffers late would make the count depend on timing.
  const flags = ["--single-threaded-gc", "--input-type=module"];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, "--eval", program]);
  const collections = JSON.parse(stdout) as string[];
  // One per 8 MiB. Without padding there are at most 32.
  expect(collections.filter((type) => type === "Scavenge").length).toBeGreaterThan(200);
  expect(collections.filter((type) => type === "MarkSweepCompact").length).toBeLessThan(5);
});
