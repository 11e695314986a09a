// Formats numbers, sizes, durations and times. An unknown figure is a dash.

import { parseDuration as durationMsOf } from "@varve/model";

const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en-US", { notation: "compact", maximumFractionDigits: 1 });

type Figure = number | null | undefined;

export function count(value: Figure): string {
  return value == null ? "–" : whole.format(value);
}

/** Formats a number in short form, as in 12.3K. */
export function compact(value: number): string {
  return short.format(value);
}

/** Formats a rate, as in 12/s, or 6/min for a slow one. */
export function rate(perSecond: Figure): string {
  if (perSecond == null) return "–";
  return perSecond > 0 && perSecond < 1 ? `${count(Math.max(1, perSecond * 60))}/min` : `${compact(perSecond)}/s`;
}

export function plural(value: number, noun: string): string {
  return `${count(value)} ${noun}${value === 1 ? "" : "s"}`;
}

export function bytes(value: Figure): string {
  if (value == null) return "–";
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, value)) / 3));
  return `${Number((value / 1000 ** power).toFixed(power === 0 ? 0 : 1))} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}

const units = Object.entries({ d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000 });

export function duration(ms: Figure): string {
  if (ms == null) return "–";
  const [unit, size] = units.find(([, size]) => ms >= size) ?? ["ms", 1];
  return `${Number((ms / size).toFixed(ms < 10 * size ? 1 : 0))} ${unit}`;
}

/** Formats a duration in the largest unit that divides it exactly. */
export function exactDuration(ms: number): string {
  const [unit, size] = units.find(([, unitMs]) => ms % unitMs === 0) ?? ["ms", 1];
  return `${ms / size} ${unit}`;
}

/** Reads `90s`, `1h30m` or `2 d`. @throws if the text is no such duration. */
export function parseDuration(name: string, text: string): number {
  const ms = durationMsOf(text.trim());
  if (ms !== undefined) return ms;
  throw new Error(`${name} must be a duration with a unit, such as 30s, 10m or 2h, not ${JSON.stringify(text)}`);
}

/** Formats a time relative to now, as in "in 2 h" or "5 min ago". */
export function relative(fromNowMs: number): string {
  const distance = Math.abs(fromNowMs);
  if (distance < 1_000) return "now";
  // Rounding first avoids "60 min".
  const [, size] = units.find(([, size]) => distance >= size)!;
  const text = duration(Math.round(distance / size) * size);
  return fromNowMs > 0 ? `in ${text}` : `${text} ago`;
}

/** Formats a time zone's name, as in UTC+05:30. */
export function zoneName(offsetMinutes: number): string {
  return offsetMinutes === 0 ? "UTC" : `UTC${zoneSuffix(offsetMinutes)}`;
}

/** Formats a time zone's offset, as in +05:30. */
export function zoneSuffix(offsetMinutes: number): string {
  return (offsetMinutes < 0 ? "-" : "+") + time(Math.abs(offsetMinutes) * 60_000).slice(11, 16);
}

/**
 * Formats a Unix time, even one outside the range of dates, which a producer may set.
 * @param offsetMinutes east of UTC.
 */
export function time(ms: number, offsetMinutes = 0): string {
  const date = new Date(ms + offsetMinutes * 60_000);
  return ms < 0 || Number.isNaN(date.getTime()) ? "–" : date.toISOString().replace("T", " ").slice(0, -1);
}

/** Turns an API message, which starts in lower case and has no full stop, into a sentence. */
export function sentence(text: string): string {
  const capitalized = text.replace(/^[a-z](?=[a-z]*[ ,])/, (letter) => letter.toUpperCase());
  return /[.?!]$/.test(text) ? capitalized : `${capitalized}.`;
}
