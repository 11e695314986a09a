// The lines of a job's log.

import { expect, test } from "vitest";
import { appendJobLog, jobLogLengthMax, logTimeOf } from "../src/job-log.ts";

test("a line's time is that of Date, on every day of several years", () => {
  for (let timeMs = Date.UTC(2095, 0); timeMs < Date.UTC(2105, 0); timeMs += 86_399_123)
    expect(logTimeOf(timeMs + 0.5, 1_007)).toBe(new Date(timeMs).toISOString().replace("Z", "007Z"));
});

test("a full log drops its oldest lines whole", () => {
  const long = `2 ${"x".repeat(jobLogLengthMax - 7)}\n`;
  expect(appendJobLog(`1 a\n${long}`, "3 b\n")).toBe(`${long}3 b\n`);
  expect(appendJobLog(`1 a\n${long}`, "3 bc\n")).toBe("3 bc\n");
});

test("resent lines are stored once", () => {
  expect(appendJobLog("1 a\n2 a\n", "1 a\n2 a\n3 b\n")).toBe("1 a\n2 a\n3 b\n");
  expect(appendJobLog("1 a\n", "2 a\n")).toBe("1 a\n2 a\n");
});
