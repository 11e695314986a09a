// Cron expressions in time zones: daylight-saving rules, agreement with a plain search, and bad input.

import { expect, test, vi } from "vitest";
import { parseCron } from "../src/cron/cron.ts";

const newYork = "America/New_York";

function ticks(expression: string, zone: string, after: string, count: number): string[] {
  const next = parseCron(expression, zone);
  let tickMs = Date.parse(`${after}Z`);
  return Array.from({ length: count }, () => {
    tickMs = next(tickMs);
    return new Date(tickMs).toISOString().slice(5, 16);
  });
}

test.each([
  ["a skipped time ticks when the clocks change", "30 2 * * *", newYork, "2027-03-13T12:00", "03-14T07:00 03-15T06:30"],
  ["skipped times become one tick", "15,45 2,3 * * *", newYork, "2027-03-14T00:00", "03-14T07:00 03-14T07:15"],
  ["a skipped time joins a tick at the change", "0 2,3 * * *", newYork, "2027-03-14T00:00", "03-14T07:00 03-15T06:00"],
  ["a repeated time ticks once", "30 1 * * *", newYork, "2026-11-01T00:00", "11-01T05:30 11-02T06:30"],
  ["also when asked during the repeat", "30 1 * * *", newYork, "2026-11-01T06:10", "11-02T06:30"],
  ["hourly ticks go through a gap", "15 * * * *", newYork, "2027-03-14T06:00", "03-14T06:15 03-14T07:15 03-14T08:15"],
  ["and through a repeat", "15 * * * *", newYork, "2026-11-01T05:00", "11-01T05:15 11-01T06:15 11-01T07:15"],
  ["a day without midnight", "@daily", "America/Santiago", "2027-09-04T12:00", "09-05T04:00 09-06T03:00"],
  ["a change of half an hour", "15 2 * * *", "Australia/Lord_Howe", "2027-10-02T00:00", "10-02T15:30 10-03T15:15"],
  ["a change long before the tick", "0 9 1 7 *", "Europe/Berlin", "2027-01-01T00:00", "07-01T07:00"],
  ["seconds that are all skipped", "* * 2 14 3 *", newYork, "2027-01-01T00:00", "03-14T07:00 03-14T06:00"],
  ["day or weekday", "0 0 13 * FRI", "UTC", "2027-01-07T00:00", "01-08T00:00 01-13T00:00 01-15T00:00"],
  ["the last day of a leap month", "0 0 L 2 *", "Asia/Kolkata", "2028-01-01T00:00", "02-28T18:30"],
  ["a step from a number", "5/20 * * * *", "UTC", "2027-01-01T00:30", "01-01T00:45 01-01T01:05"],
])("%s", (_, expression, zone, after, expected) => {
  expect(ticks(expression, zone, after, expected.split(" ").length).join(" ")).toBe(expected);
});

test.each([
  [newYork, "2027-03-14"],
  [newYork, "2026-11-01"],
  ["Australia/Lord_Howe", "2027-04-03"],
  ["Antarctica/Troll", "2027-10-31"],
])("around the change in %s on %s, a search from any time finds what a walk finds", (timeZone, date) => {
  const stepMs = 900_000;
  const clock = new Intl.DateTimeFormat("sv-SE", { timeZone, dateStyle: "short", timeStyle: "short" });
  const times = Array.from({ length: 600 }, (_, at) => Date.parse(date) + (at - 250) * stepMs);
  const locals = times.map((timeMs) => Date.parse(`${clock.format(timeMs)}Z`));
  const matches = (localMs: number) => new Date(localMs).getUTCHours() <= 3 && new Date(localMs).getUTCMinutes() === 30;
  // A tick is due whenever the latest local time so far passes a match.
  let reachedMs = locals[0]!;
  const expected = times.filter((_, at) => {
    let isDue = false;
    for (; reachedMs < locals[at]!; reachedMs += stepMs) isDue ||= matches(reachedMs + stepMs);
    return isDue;
  });
  const next = parseCron("30 0-3 * * *", timeZone);
  for (const afterMs of times.slice(0, 450))
    expect(next(afterMs), new Date(afterMs).toISOString()).toBe(expected.find((tickMs) => tickMs > afterMs));
});

test.each([
  ["* * * *", /5 or 6 fields/],
  ["0 0 0 1 1 * 2030", /5 or 6 fields/],
  ["@reboot", /5 or 6 fields/],
  ["constructor", /5 or 6 fields/],
  ["61 * * * *", /bad minute: .*61/],
  ["0 0 * * FUNDAY", /bad weekday/],
  ["*/0 * * * *", /bad minute/],
  ["0 0 1 * +MON#2", /illegal character/],
  ["0 0 30 2 *", /never ticks/],
  ["0 0 31W 4,6 *", /never ticks/],
])("rejects %s", (expression, message) => {
  expect(() => parseCron(expression, "UTC")).toThrow(message);
});

test("rejects an unknown zone, and accepts the rarest date", () => {
  expect(() => parseCron("@daily", "Mars/Olympus")).toThrow(/time zone "Mars\/Olympus" is unknown/);
  expect(parseCron("0 0 * 2 MON#5", "UTC")(Date.parse("2027-01-01"))).toBe(Date.parse("2044-02-29"));
});

test("the spellings of a zone share its rules", () => {
  const tick = (zone: string) => ticks("@daily", zone, "2027-01-01T00:00", 1);
  expect(tick("Asia/Tokyo")).toEqual(["01-01T15:00"]);
  using formats = vi.spyOn(Intl, "DateTimeFormat");
  expect(tick("asia/TOKYO")).toEqual(["01-01T15:00"]);
  expect(formats).not.toHaveBeenCalled();
});
