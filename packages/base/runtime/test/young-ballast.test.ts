import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { YoungBallast } from "../src/node/young-ballast.ts";

const mebibyte = 1_048_576;

describe("with a fake clock", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  function consume(ballast: YoungBallast, mebibytesPerSecond: number, seconds: number, aliveMebibytes = 1): void {
    for (let count = 0; count < mebibytesPerSecond * seconds; count++) {
      vi.advanceTimersByTime(1_000 / mebibytesPerSecond);
      ballast.consumed(mebibyte, aliveMebibytes * mebibyte);
    }
  }

  test.each([
    ["20.19.0", 0],
    ["22.12.0", 24],
    ["24.17.0", 120],
    ["26.10.0", 56],
  ])("a fast consumer on Node %s holds %i MiB", (version, mebibytes) => {
    const ballast = new YoungBallast(version);
    consume(ballast, 100, 2);
    expect(ballast.youngBytes).toBe(mebibytes * mebibyte);
  });

  test("a consumer with a full prefetch buffer gets later collections", () => {
    const ballast = new YoungBallast("26.10.0");
    consume(ballast, 100, 2);
    consume(ballast, 100, 2, 9);
    expect(ballast.youngBytes).toBe(32 * mebibyte);
  });

  test("a slow consumer holds none", () => {
    const ballast = new YoungBallast("26.10.0");
    consume(ballast, 10, 20);
    expect(ballast.youngBytes).toBe(0);
  });

  test("ballast stays during a load and is freed after it", () => {
    const ballast = new YoungBallast("26.10.0");
    consume(ballast, 50, 15);
    vi.advanceTimersByTime(5_000);
    expect(ballast.youngBytes).toBe(56 * mebibyte);
    vi.advanceTimersByTime(5_000);
    expect(ballast.youngBytes).toBe(0);
  });
});

test("V8 frees a stream of buffers in young collections", async () => {
  const program = `
    import { GCProfiler } from "node:v8";
    import { youngBallast } from ${JSON.stringify(new URL("../src/node/young-ballast.ts", import.meta.url))};
    const profiler = new GCProfiler();
    const kept = [];
    for (let count = 0; count < 4096; count++) {
      // By now V8 has raised the limit that a new heap starts with.
      if (count === 2048) profiler.start();
      const buffer = Buffer.allocUnsafeSlow(${mebibyte});
      if (count % 512 === 0) kept.push(buffer);
      youngBallast.consumed(buffer.length, buffer.length);
      await new Promise(setImmediate);
    }
    console.log(JSON.stringify(profiler.stop().statistics.map(({ gcType }) => gcType)));`;
  // A background thread that frees the buffers late would make the count depend on timing.
  const flags = ["--single-threaded-gc", "--input-type=module"];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, "--eval", program]);
  const collections = JSON.parse(stdout) as string[];
  // One per 8 MiB. Without ballast there are at most 32.
  expect(collections.filter((type) => type === "Scavenge").length).toBeGreaterThan(200);
  expect(collections.filter((type) => type === "MarkSweepCompact").length).toBeLessThan(5);
});
