// When a server says that it is ready, check by check.

import { expect, test } from "vitest";
import { loopDelayMsMax, readinessChecks } from "../src/readiness.ts";

const idle = { isServing: true, logs: { writeRejection: undefined, syncStall: undefined, logs: () => [] } };

function problems(parts: Partial<Parameters<typeof readinessChecks>[0]>): readonly string[] {
  const checks = readinessChecks({ ...idle, loopDelayMs: undefined, ...parts });
  return checks.filter(({ problem }) => problem !== undefined).map(({ name, problem }) => `${name}: ${problem}`);
}

test("an event loop that is held up for a second is ready, for longer it is not", () => {
  expect(problems({ loopDelayMs: loopDelayMsMax })).toEqual([]);
  expect(problems({ loopDelayMs: loopDelayMsMax + 1 })).toEqual(["event loop: stalled for 1001 ms"]);
});

test("a server that accepts no requests, or rejects writes, reports why", () => {
  const writeRejection = { code: "KAFKA_STORAGE_ERROR", message: "3 MiB are free" } as const;
  expect(problems({ isServing: false })).toEqual(["listener: not accepting requests"]);
  expect(problems({ logs: { ...idle.logs, writeRejection } })).toEqual(["disk space: 3 MiB are free"]);
  const syncStall = { code: "KAFKA_STORAGE_ERROR", message: "a sync takes long" } as const;
  expect(problems({ logs: { ...idle.logs, syncStall } })).toEqual(["disk: a sync takes long"]);
});
