// The budgets of the throttled logger, on a clock that the test moves.

import { expect, test } from "vitest";
import { type LogFields, type Logger, type LogThrottle, ThrottledLogger } from "../src/index.ts";

/** @returns the fields of the lines that pass. */
function logged(throttle: LogThrottle, events: readonly (readonly [atMs: number, key: string])[]): LogFields[] {
  const lines: LogFields[] = [];
  let nowMs = 0;
  const logger = { warn: (_message: string, fields: LogFields) => void lines.push(fields) } as Logger;
  const log = new ThrottledLogger({ clock: { monotonicMs: () => nowMs }, logger }, throttle);
  for (const [atMs, key] of events) {
    nowMs = atMs;
    log.warn("it failed", { atMs }, key);
  }
  return lines;
}

test("each key writes one line in its own interval", () => {
  const events = [
    [0, "a"],
    [50, "b"],
    [99, "a"],
    [100, "a"],
    [149, "b"],
    [150, "b"],
  ] as const;
  expect(logged({ intervalMs: 100 }, events)).toEqual([{ atMs: 0 }, { atMs: 50 }, { atMs: 100 }, { atMs: 150 }]);
});

test("the next line reports how many were dropped", () => {
  const events = [0, 1, 2, 3, 100, 101].map((atMs) => [atMs, "a"] as const);
  const lines = logged({ intervalMs: 100, linesMax: 2, reportsOmitted: true }, events);
  expect(lines).toEqual([{ atMs: 0 }, { atMs: 1 }, { atMs: 100, omittedLines: 2 }, { atMs: 101 }]);
});

test("keys beyond the limit are dropped until the shared interval ends", () => {
  const events = [
    [0, "a"],
    [90, "b"],
    [95, "c"],
    [100, "c"],
    [101, "b"],
  ] as const;
  const lines = logged({ intervalMs: 100, keysMax: 2 }, events);
  expect(lines).toEqual([{ atMs: 0 }, { atMs: 90 }, { atMs: 100 }, { atMs: 101 }]);
});
