// ISO 8601 text in UTC, at the edges of the calendar.

import { expect, test } from "vitest";
import { isoTimeOf, startOfDateMs } from "../src/iso-time.ts";

test.each([
  [0, "1970-01-01T00:00:00.000Z"],
  [1_835_481_599_999.5, "2028-02-29T23:59:59.999Z"],
  [Number.MAX_SAFE_INTEGER, "9999-12-31T23:59:59.999Z"],
])("formats %d as %s", (timeMs, text) => {
  expect(isoTimeOf(timeMs)).toBe(text);
});

test.each([
  ["0000-01-01", -62_167_219_200_000],
  ["1970-01-02", 86_400_000],
  ["2028-02-29", 1_835_395_200_000],
])("%s starts at %d", (date, startMs) => {
  expect(startOfDateMs(date)).toBe(startMs);
});

test.each(["2026-02-30", "2100-02-29", "2026-13-01", "2026-00-01", "2026-01-00", ""])("%j is not a date", (date) => {
  expect(startOfDateMs(date)).toBeUndefined();
});
