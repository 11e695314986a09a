// Finds the ticks of a cron expression in a time zone. Croner parses the expression and finds its
// days, and Intl supplies the zone's offsets. See docs/decisions/0037-schedules.md.
//
// A "local" time here is a zone's date and time, counted in milliseconds as if it were UTC.

import { createRequire } from "node:module";
import type { NextTick } from "@varve/broker";
import { ClusterError } from "@varve/model";
import type * as croner from "croner";
import { dayMs, TimeZone } from "./time-zone.ts";

/** The options of the cron parser. They allow the common "5/10", which means "5-59/10". */
const syntax = { sloppyRanges: true } as const;
const names: Readonly<Record<string, string>> = {
  "@yearly": "0 0 1 1 *",
  "@annually": "0 0 1 1 *",
  "@monthly": "0 0 1 * *",
  "@weekly": "0 0 * * 0",
  "@daily": "0 0 * * *",
  "@midnight": "0 0 * * *",
  "@hourly": "0 * * * *",
};
/** A range of years that has every combination of date and weekday. */
const calendarCycle = "2028-2055";

let library: typeof croner | undefined;
const load = () => (library ??= createRequire(import.meta.url)("croner") as typeof croner);

/**
 * Returns the matching dates for a cron expression's day fields, from a cache. A parsed pattern takes 80 KB, so
 * few are kept.
 */
const daysOf = memoized(64, (fields) => new Days(fields));
/**
 * Returns a time zone by name, from a cache. A zone takes 30 KB and each schedule holds its own, so the spellings
 * that Intl accepts for it share one.
 */
const zoneOf = memoized(
  1_000,
  (name) => new TimeZone(name),
  (name) => name.toLowerCase(),
);
const localTicksOf = memoized(10_000, parseExpression);

/**
 * Parses a cron expression into a function that finds its next tick (the next time it fires) in a time zone. When
 * clocks go forward, the ticks that are skipped become one tick at that moment. When they go back, a repeated time
 * ticks only the first time. An expression that matches every hour ignores both rules, and so keeps its pace.
 * @throws {ClusterError} INVALID_CONFIG for a bad expression or zone, or an expression that never fires.
 */
export function parseCron(expression: string, timeZone: string): NextTick {
  const { firstFrom, isHourly } = localTicksOf(expression);
  const zone = zoneOf(timeZone);
  return (afterMs) => {
    for (let fromMs = afterMs + 1; ;) {
      const { offsetMs, change } = zone.at(fromMs);
      let localMs = fromMs + offsetMs;
      if (!isHourly && change !== undefined && change.atMs <= fromMs) {
        const reachedMs = change.atMs + change.offsetBeforeMs;
        localMs = fromMs === change.atMs ? reachedMs : Math.max(localMs, reachedMs);
      }
      const tickMs = Math.max(fromMs, firstFrom(localMs) - offsetMs);
      const offsetEndMs = change !== undefined && change.atMs > fromMs ? change.atMs : fromMs + dayMs;
      if (tickMs < offsetEndMs || tickMs === Number.POSITIVE_INFINITY) return tickMs;
      fromMs = Math.max(offsetEndMs, tickMs - dayMs);
    }
  };
}

interface LocalTicks {
  readonly isHourly: boolean;
  /** Returns the first local time, at or after `localMs`, that matches the cron expression. */
  readonly firstFrom: (localMs: number) => number;
}

function parseExpression(expression: string): LocalTicks {
  const invalid = (problem: string) =>
    new ClusterError("INVALID_CONFIG", `the cron expression ${JSON.stringify(expression)} ${problem}`);
  const text = expression.trim().toLowerCase();
  const fields = (Object.hasOwn(names, text) ? names[text]! : text).split(/\s+/);
  if (fields.length === 5) fields.unshift("0");
  if (fields.length !== 6) {
    const expected = "minute, hour, day, month and weekday, optionally after a second, or a name such as @daily";
    throw invalid(`must have 5 or 6 fields: ${expected}`);
  }
  // Croner's extensions: "+" requires both day and weekday, and can take long to search.
  if (/[+:@]/.test(fields.join(" "))) throw invalid("contains an illegal character");
  const { valid, ...error } = { field: "", message: "", ...load().Cron.validate(fields.join(" "), syntax) };
  if (!valid) {
    const field = error.field.replace("dayOfWeek", "weekday");
    throw invalid(`has a bad ${field || "field"}: ${error.message.replace(/^CronPattern: /, "")}`);
  }
  const dayFields = fields.slice(3).join(" ");
  if (!daysOf(dayFields).exist) throw invalid("never ticks: none of its months has such a day");
  const pattern = new (load().CronPattern)(fields.join(" "), undefined, syntax);
  const [hours, minutes, seconds] = [pattern.hour, pattern.minute, pattern.second].map((flags) =>
    flags.flatMap((isSet, value) => (isSet ? value : [])),
  ) as [number[], number[], number[]];

  /** Returns the first matching second of the day at or after `from`, if the day has one left. */
  const secondFrom = (from: number): number | undefined => {
    for (const hour of hours) {
      if ((hour + 1) * 3_600 <= from) continue;
      for (const minute of minutes) {
        const start = hour * 3_600 + minute * 60;
        if (start + 60 <= from) continue;
        for (const second of seconds) if (start + second >= from) return start + second;
      }
    }
    return undefined;
  };
  return {
    isHourly: hours.length === 24,
    firstFrom(localMs) {
      const days = daysOf(dayFields);
      const todayMs = Math.floor(localMs / dayMs) * dayMs;
      const second = secondFrom(Math.ceil((localMs - todayMs) / 1_000));
      if (second !== undefined && days.firstFrom(todayMs) === todayMs) return todayMs + second * 1_000;
      return days.firstFrom(todayMs + dayMs) + secondFrom(0)! * 1_000;
    },
  };
}

/** The dates that match a cron expression's day, month and weekday fields. */
class Days {
  readonly exist: boolean;
  readonly #cron: croner.Cron;
  readonly #found = memoized(8, (midnightMs: number) => {
    return this.#cron.nextRun(new Date(midnightMs - 1_000))?.getTime() ?? Number.POSITIVE_INFINITY;
  });

  constructor(fields: string) {
    const { Cron } = load();
    const options = { ...syntax, utcOffset: 0 };
    // Without a range of years, croner searches four centuries for a date that does not exist.
    this.exist = new Cron(`0 0 0 ${fields} ${calendarCycle}`, options).nextRun(new Date(0)) !== null;
    this.#cron = new Cron(`0 0 0 ${fields}`, options);
  }

  /** Returns the midnight of the first matching date at or after `midnightMs`. */
  firstFrom(midnightMs: number): number {
    return this.#found(midnightMs);
  }
}

/** Caches the last `sizeMax` results of a function. Arguments with the same `keyOf` share a result. */
function memoized<Value, Key = string>(
  sizeMax: number,
  compute: (argument: Key) => Value,
  keyOf = (argument: Key) => argument,
): (argument: Key) => Value {
  const values = new Map<Key, Value>();
  return (argument) => {
    const key = keyOf(argument);
    let value = values.get(key);
    if (value !== undefined) return value;
    value = compute(argument);
    if (values.size === sizeMax) values.delete(values.keys().next().value!);
    values.set(key, value);
    return value;
  };
}
