// Parses and prints when a schedule ticks.

import type { ScheduleTimes } from "@varve/client";
import { parseLogPlace, withUnit } from "@varve/model";
import { UsageError } from "../../definition/command.ts";
import type { FlagValues } from "../../definition/flags.ts";
import { age } from "../../terminal/age.ts";
import type { timeFlags } from "./flags.ts";

/**
 * Parses the flags that say when a schedule fires, such as --cron and --every.
 * @throws {UsageError}
 */
export function timesOf(flags: FlagValues<typeof timeFlags>): ScheduleTimes {
  const { cron, "time-zone": timeZone, every: everyMs, start, end } = flags;
  if ((cron === undefined) === (everyMs === undefined)) throw new UsageError(["give either --cron or --every"]);
  return { cron, timeZone, everyMs, startAt: parseTime("--start", start), endAt: parseTime("--end", end) };
}

function parseTime(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const parsed = parseLogPlace(flag, text, Date.now());
  if ("place" in parsed && typeof parsed.place === "object" && "timestamp" in parsed.place)
    return parsed.place.timestamp;
  throw new UsageError([`${flag} is a time as in 2027-05-01T12:00:00Z, or now, not ${JSON.stringify(text)}`]);
}

/** Describes when a schedule fires, as in `0 3 * * * Europe/Berlin` or `every 5m`. */
export function timesText({ cron, timeZone, everyMs = 0 }: ScheduleTimes): string {
  return cron === undefined ? `every ${withUnit("ms", everyMs)}` : `${cron} ${timeZone}`;
}

/** Formats a time relative to now, as in `in 3h 5m` or `12s ago`; `-` if there is none. */
export function relativeText(timeMs: number | undefined): string {
  if (timeMs === undefined) return "-";
  const leftMs = timeMs - Date.now();
  return leftMs >= 0 ? `in ${age(leftMs)}` : `${age(-leftMs)} ago`;
}

/** Formats a time in a zone, as in `Sat 2027-05-01 14:00:00 GMT+2 (in 3h 5m)`. */
export function timeText(timeMs: number, timeZone = "UTC"): string {
  const format = (locale: string, options: Intl.DateTimeFormatOptions) =>
    new Date(timeMs).toLocaleString(locale, { ...options, timeZone });
  const zone = format("en-US", { timeZoneName: "short" }).split(" ").at(-1);
  // Swedish writes dates as ISO 8601 does.
  return `${format("en-US", { weekday: "short" })} ${format("sv-SE", {})} ${zone} (${relativeText(timeMs)})`;
}
