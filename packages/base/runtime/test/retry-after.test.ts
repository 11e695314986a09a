import { parseRetryAfterMs, retryAfterMsMax } from "@varve/runtime";
import { expect, test } from "vitest";

const nowMs = Date.parse("2030-01-01T00:00:00Z");

test.each([
  ["7", 7_000],
  ["Tue, 01 Jan 2030 00:00:30 GMT", 30_000],
  ["Mon, 31 Dec 2029 23:59:00 GMT", 0],
  ["86400", retryAfterMsMax],
  ["-1", 0],
  ["soon", 0],
  [undefined, 0],
])("Retry-After: %s asks for %i ms", (header, waitMs) => {
  expect(parseRetryAfterMs(header, nowMs)).toBe(waitMs);
});

test("a date is read correctly on every day around a leap year", () => {
  for (let dayMs = nowMs; dayMs < nowMs + 1_200 * 86_400_000; dayMs += 86_400_000)
    expect(parseRetryAfterMs(new Date(dayMs + 45_296_000).toUTCString(), dayMs + 45_295_000)).toBe(1_000);
});
