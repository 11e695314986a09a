// Places in a log as people write them.

import { expect, test } from "vitest";
import { parsePosition } from "../src/parsing/positions.ts";

const nowMs = Date.UTC(2026, 4, 1, 12);

test.each([
  ["start", "earliest"],
  ["end", "latest"],
  ["@42", { offset: 42 }],
  ["-2h", { timestamp: nowMs - 7_200_000 }],
  ["-1500ms", { timestamp: nowMs - 1_500 }],
  ["-1h30m", { timestamp: nowMs - 5_400_000 }],
  ["-1.5h", { timestamp: nowMs - 5_400_000 }],
  ["-1w", { timestamp: nowMs - 604_800_000 }],
  ["-9999w", { timestamp: 0 }],
  ["now", { timestamp: nowMs }],
  ["1777636800000", { timestamp: nowMs }],
  ["2026-05-01T14:00:00+0200", { timestamp: nowMs }],
  ["2026-05-01 07:00:00.000000-05", { timestamp: nowMs }],
  ["2026-05-01 12:00:00 UTC", { timestamp: nowMs }],
  ["2026-05-01 17:30:00.000 UTC+05:30", { timestamp: nowMs }],
  ["2026-05-01 14:00:00 GMT+2", { timestamp: nowMs }],
  ["5 min ago", { timestamp: nowMs - 300_000 }],
  [" @42\n", { offset: 42 }],
  ["2024-02-29", { timestamp: Date.UTC(2024, 1, 29) }],
  ["2026-05-01T11:00:00Z", { timestamp: nowMs - 3_600_000 }],
  ["2026-05-01T13:00:00+02:00", { timestamp: nowMs - 3_600_000 }],
  ["2026-05-01 11:00", { timestamp: nowMs - 3_600_000 }],
  ["2026-05-01T11:00:00.250", { timestamp: nowMs - 3_599_750 }],
  ["2026-05-01", { timestamp: nowMs - 12 * 3_600_000 }],
] as const)("%s is %j, whatever the zone of the machine", (text, place) => {
  expect(parsePosition("--from", text, nowMs)).toEqual(place);
});

test.each([
  "",
  "@",
  "@-1",
  "yesterday",
  "-2x",
  "2026-13-01",
  "12:00",
  "-",
  "-1h30",
  "2026-05-01-12",
  "2026-05-01 12:00+530",
  "@9007199254740993",
])("%j is rejected with the valid forms", (text) => {
  expect(() => parsePosition("--from", text, nowMs)).toThrow(/^--from is start, end, @offset/);
});

test.each([
  ["-3", "add a unit"],
  ["42", "write @42"],
  ["1777636800", "1777636800000 for a Unix time"],
  ["3:30", "a time needs its date"],
  ["2h", "did you mean -2h"],
  ["2026-02-30", "does not exist"],
  ["2026-05-01T25:00", "does not exist"],
])("%s is rejected with a hint", (text, hint) => {
  expect(() => parsePosition("--from", text, nowMs)).toThrow(hint);
});
