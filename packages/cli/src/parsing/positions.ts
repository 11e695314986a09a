// Parses positions in a log, for `consume`, `group seek` and `replay`.

import type { Place } from "@varve/client";
import { parseDuration } from "@varve/model";
import { UsageError } from "../definition/command.ts";

const dateTime = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d(?:\.\d+)?)?)?(?: ?(?:Z|UTC|GMT)|(?<=:.*) ?([+-]\d\d)(?::?(\d\d))?)?$/i;

/**
 * Takes `start`, `end`, `@42`, `now`, `-1h30m`, `2026-05-01T12:00:00Z` (UTC without a zone), or
 * milliseconds since the Unix epoch.
 * @throws {UsageError}
 */
export function parsePosition(flag: string, text: string, nowMs: number): Place {
  if (text === "start" || text === "earliest") return "earliest";
  if (text === "end" || text === "latest") return "latest";
  if (/^@\d+$/.test(text) && Number.isSafeInteger(Number(text.slice(1)))) return { offset: Number(text.slice(1)) };
  const timestamp = parseTime(text, nowMs);
  if (timestamp !== undefined) return { timestamp };
  const forms = "start, end, @offset, a time as in 2026-05-01T12:00:00Z, or how long ago as in -2h";
  throw new UsageError([`${flag} is ${forms}, not ${JSON.stringify(text)}${hint(text)}`]);
}

function parseTime(text: string, nowMs: number): number | undefined {
  if (text === "now") return nowMs;
  // The years 2001 to 2286. Other lengths are more likely offsets, seconds or microseconds.
  if (/^\d{13}$/.test(text)) return Number(text);
  if (!text.startsWith("-")) return parseDateTime(text);
  const agoMs = parseDuration(text.slice(1).trim());
  return agoMs === undefined ? undefined : Math.max(0, nowMs - agoMs);
}

function parseDateTime(text: string): number | undefined {
  const [, date, time = "00:00", seconds = "", zoneHours = "+00", zoneMinutes = "00"] = dateTime.exec(text) ?? [];
  if (date === undefined) return undefined;
  const timestamp = Date.parse(`${date}T${time}${seconds}${zoneHours}:${zoneMinutes}`);
  // Date.parse rolls 30 February over into March.
  return Number.isNaN(timestamp) || !new Date(date).toISOString().startsWith(date) ? undefined : timestamp;
}

function hint(text: string): string {
  if (/^-\d+$/.test(text)) return `; add a unit, as in ${text}m or ${text}ms`;
  if (/^\d{10}$/.test(text)) return `; write @${text} for an offset or ${text}000 for a Unix time`;
  if (/^\d+$/.test(text)) return `; write @${text} for an offset`;
  if (parseDuration(text) !== undefined) return `; did you mean -${text}?`;
  return dateTime.test(text) ? "; that date or time does not exist" : "";
}
