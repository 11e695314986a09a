// Converts counts of time units to ISO 8601 text and back, without losing microseconds or nanoseconds.

import { isoTimeOf, startOfDateMs } from "@varve/model";
import { mismatch, ValueError } from "./value.ts";

const secondsPerDay = 86_400n;
/** The bounds, in Unix seconds, of the years 0000 to 9999, whose ISO 8601 text sorts in the order of time. */
const secondsMin = -62_167_219_200n;
const secondsMax = 253_402_300_799n;
const instantPattern =
  /^(\d{4}-\d\d-\d\d)[T ]([01]\d|2[0-3]):([0-5]\d)(?::([0-5]\d)(?:\.(\d{1,9}))?)?(Z|[+-]([01]\d|2[0-3]):([0-5]\d))?$/;

/**
 * Formats a count of time units since 1970 as ISO 8601 text without a zone.
 * @param digits the digits of a second's fraction: 3 if `count` is in milliseconds.
 * @returns undefined outside the years 0000 to 9999.
 */
export function instantText(count: bigint, digits: number): string | undefined {
  const perSecond = 10n ** BigInt(digits);
  const fraction = ((count % perSecond) + perSecond) % perSecond;
  const seconds = (count - fraction) / perSecond;
  if (seconds < secondsMin || seconds > secondsMax) return undefined;
  const whole = isoTimeOf(1_000 * Number(seconds)).slice(0, 19);
  return digits === 0 ? whole : `${whole}.${String(fraction).padStart(digits, "0")}`;
}

export function dateText(days: bigint): string | undefined {
  return instantText(days * secondsPerDay, 0)?.slice(0, 10);
}

export function timeOfDayText(count: bigint, digits: number): string | undefined {
  const text = instantText(count, digits);
  return text?.startsWith("1970-01-01") ? text.slice(11) : undefined;
}

/**
 * Converts a Date or ISO 8601 text to a count of 10^-`digits` seconds since 1970.
 * @param hasZone whether the text must name its zone, or must not.
 * @throws {ValueError}
 */
export function parseInstant(value: unknown, digits: number, hasZone: boolean): bigint {
  const text = isDate(value) ? value.toJSON()?.slice(0, hasZone ? undefined : -1) : value;
  const [, date = "", hour, minute, second = 0, fraction = "", zone, offsetHour = 0, offsetMinute = 0] =
    instantPattern.exec(String(text)) ?? [];
  const dateMs = startOfDateMs(date);
  if (dateMs === undefined || (zone !== undefined) !== hasZone)
    throw mismatch(`a time such as 2026-05-01T12:00:00${hasZone ? "Z" : ", without a zone"}`, value);
  if (/[1-9]/.test(fraction.slice(digits)))
    throw new ValueError(`the time has more than ${digits} digits after the second`);
  const offset = (zone?.startsWith("-") ? -1 : 1) * (60 * Number(offsetHour) + Number(offsetMinute));
  const seconds = dateMs / 1_000 + 60 * (60 * Number(hour) + Number(minute) - offset) + Number(second);
  return BigInt(seconds) * 10n ** BigInt(digits) + BigInt(fraction.slice(0, digits).padEnd(digits, "0"));
}

/**
 * Converts a Date, or text such as 2026-05-01, to days since 1970.
 * @throws {ValueError}
 */
export function parseDate(value: unknown): bigint {
  const text = isDate(value) ? value.toJSON()?.slice(0, 10) : value;
  const expected = /^\d{4}-\d\d-\d\d$/.test(String(text))
    ? `a date that exists, unlike ${text}`
    : "a date such as 2026-05-01";
  return parsedAs(expected, value, `${text}T00:00`, 0) / secondsPerDay;
}

/**
 * Converts text such as 12:00:00.000 to a count of 10^-`digits` seconds since midnight.
 * @throws {ValueError}
 */
export function parseTimeOfDay(value: unknown, digits: number): bigint {
  return parsedAs(`a time such as 12:00:00.${"0".repeat(digits)}`, value, `1970-01-01T${value}`, digits);
}

function parsedAs(expected: string, value: unknown, instant: string, digits: number): bigint {
  try {
    return parseInstant(instant, digits, false);
  } catch {
    throw mismatch(expected, value);
  }
}

export function isDate(value: unknown): value is { toJSON(): string | null } {
  return Object.prototype.toString.call(value) === "[object Date]";
}
