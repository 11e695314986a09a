// Parses positions in a log, as the SDK, replay, the command line and the gateways take them.

import { parseDuration } from "./config/units.ts";
import { startOfDateMs } from "./iso-time.ts";

export type LogPlace = "earliest" | "latest" | { readonly offset: number } | { readonly timestamp: number };

/** A position in a log as text, such as "start", "@42", "-2h" and "2026-05-01T12:00:00Z". */
export type LogPlaceText = "start" | "end" | "now" | `@${number}` | `-${string}` | `${number}-${string}`;

/**
 * A position in a log: its start or end, an offset, or a time. `agoMs` counts back from the time of
 * the call.
 */
export type LogPlaceInput = LogPlace | LogPlaceText | { readonly agoMs: number };

/**
 * Rewrites text and `{ agoMs }` as a `LogPlace`.
 * @returns anything else unchanged, including invalid input, for the caller to validate.
 */
export function resolveLogPlace<Input>(input: Input, nowMs: number): LogPlace | Exclude<Input, LogPlaceInput> {
  if (typeof input === "string") {
    const parsed = parseLogPlace("a position", input, nowMs);
    if ("place" in parsed) return parsed.place;
  }
  const agoMs = (input as { readonly agoMs?: number } | undefined)?.agoMs;
  if (typeof agoMs === "number" && agoMs >= 0) return { timestamp: Math.max(0, Math.floor(nowMs - agoMs)) };
  return input as LogPlace;
}

const dateTime =
  /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d)(?:\.(\d+))?)?)?( ?(?:Z|UTC|GMT)|(?<=:.*) ?(?:UTC|GMT)?([+-])(\d\d|\d(?!\d))(?::?(\d\d))?)?$/i;

/**
 * Parses a position in a log: `start`, `end`, `@42`, `now`, `-1h30m`, `2026-05-01T12:00:00Z` (UTC without a zone),
 * or milliseconds since the Unix epoch. It also takes times as the console prints them, such as
 * `2026-05-01 14:00:00.250 UTC+02:00` and `5 min ago`, and ignores surrounding white space.
 * @param name the flag or parameter to name in an error message.
 */
export function parseLogPlace(
  name: string,
  given: string,
  nowMs: number,
): { readonly place: LogPlace } | { readonly problem: string } {
  const text = given.trim().slice(0, 100);
  if (text === "start" || text === "earliest") return { place: "earliest" };
  if (text === "end" || text === "latest") return { place: "latest" };
  if (/^@\d+$/.test(text) && Number.isSafeInteger(Number(text.slice(1))))
    return { place: { offset: Number(text.slice(1)) } };
  const timestamp = parseTime(text, nowMs);
  if (timestamp !== undefined) return { place: { timestamp } };
  const forms = "start, end, @offset, a time as in 2026-05-01T12:00:00Z, or how long ago as in -2h";
  return { problem: `${name} is ${forms}, not ${JSON.stringify(text)}${hint(text)}` };
}

function parseTime(text: string, nowMs: number): number | undefined {
  if (text === "now") return nowMs;
  // The years 2001 to 2286. Other lengths are more likely offsets, seconds or microseconds.
  if (/^\d{13}$/.test(text)) return Number(text);
  const ago = text.startsWith("-") ? text.slice(1) : /^(.*) ago$/.exec(text)?.[1];
  if (ago === undefined) return parseDateTime(text);
  const agoMs = parseDuration(ago.trim());
  return agoMs === undefined ? undefined : Math.max(0, nowMs - agoMs);
}

/** Parses a date and time that names its zone into Unix milliseconds. Undefined for any other text. */
export function parseZonedTime(text: string): number | undefined {
  const match = dateTime.exec(text.trim());
  return match?.[4] === undefined || match[8] === undefined ? undefined : parseDateTime(match[0]);
}

function parseDateTime(text: string): number | undefined {
  const match = dateTime.exec(text);
  if (match === null) return undefined;
  const [, , , hour = 0, minute = 0, second = 0, , , , zoneHours = 0, zoneMinutes = 0] = match
    .slice(1)
    .map((digits) => Number(digits ?? 0));
  const millisecond = Number((match[7] ?? "").padEnd(3, "0").slice(0, 3));
  const timeMs = ((hour * 60 + minute) * 60 + second) * 1_000 + millisecond;
  const dateMs = startOfDateMs(match.slice(1, 4).join("-"));
  if (dateMs === undefined) return undefined;
  if (minute > 59 || second > 59 || timeMs > 86_400_000 || zoneHours > 23 || zoneMinutes > 59) return undefined;
  return dateMs + timeMs - (match[9] === "-" ? -1 : 1) * (zoneHours * 60 + zoneMinutes) * 60_000;
}

function hint(text: string): string {
  if (/^-\d+$/.test(text)) return `; add a unit, as in ${text}m or ${text}ms`;
  if (/^\d{10}$/.test(text)) return `; write @${text} for an offset or ${text}000 for a Unix time`;
  if (/^\d+$/.test(text)) return `; write @${text} for an offset`;
  if (/^\d\d?:\d\d/.test(text)) return "; a time needs its date";
  if (parseDuration(text) !== undefined) return `; did you mean -${text}?`;
  return dateTime.test(text) ? "; that date or time does not exist" : "";
}
