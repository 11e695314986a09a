// Builds the tables of docs/limits.md from the constants and settings that the product uses.

import { type Property, serverConfigTable, topicConfigTable } from "../../packages/model/src/index.ts";

export interface Limit {
  /** The module or table that defines the limit. */
  readonly source: object;
  readonly name: string;
  readonly value: string;
  readonly appliesTo: string;
  readonly whenExceeded: string;
}

export interface Section {
  readonly title: string;
  /** Lines above the table. */
  readonly intro?: readonly string[];
  readonly limits: readonly Limit[];
  /** Lines below the table. */
  readonly notes?: readonly string[];
}

const settings: Readonly<Record<string, Property>> = { ...serverConfigTable, ...topicConfigTable };

/** A row for a numeric constant. Its name gives the unit. */
export function constant<Source extends object>(
  source: Source,
  name: keyof Source & string,
  appliesTo: string,
  whenExceeded: string,
): Limit {
  const value = source[name];
  if (typeof value !== "number") throw new Error(`${name} is not an exported number; was it renamed?`);
  return { source, name, value: formatConstant(name, value), appliesTo, whenExceeded };
}

/** A row for a server setting or topic config, with its default and range. */
export function setting(name: string, appliesTo: string, whenExceeded: string): Limit {
  const property = settings[name];
  if (property === undefined || !("min" in property)) throw new Error(`${name} is not a numeric setting`);
  const format = property.type === "bytes" ? formatSize : property.type === "ms" ? formatDuration : formatCount;
  const range = property.max >= Number.MAX_SAFE_INTEGER ? "or more" : `to ${format(property.max)}`;
  return { source: settings, name, value: `${format(property.default)} (${format(property.min)} ${range})`, appliesTo, whenExceeded };
}

export function renderSection({ title, intro, limits, notes }: Section): string {
  const rows = limits.map(({ name, value, appliesTo, whenExceeded }) => `| \`${name}\` | ${value} | ${appliesTo} | ${whenExceeded} |`);
  const table = ["| Limit | Value | Applies to | When exceeded |", "|---|---|---|---|", ...rows];
  return [[`## ${title}`], intro, table, notes].flatMap((lines) => lines?.join("\n") ?? []).join("\n\n");
}

function formatConstant(name: string, value: number): string {
  if (name.includes("BytesPerMs")) return `${formatCount(value * 8)} kbit/s`;
  if (name.includes("Bytes")) return formatSize(value);
  return /Ms(?![a-z])/.test(name) ? formatDuration(value) : formatCount(value);
}

function formatCount(count: number): string {
  return count.toLocaleString("en-US");
}

function formatSize(bytes: number): string {
  return inLargestUnit(bytes, { TiB: 2 ** 40, GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, B: 1 });
}

function formatDuration(ms: number): string {
  return inLargestUnit(ms, { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000, ms: 1 });
}

/** Uses the first unit that divides the value, so nothing is rounded. */
function inLargestUnit(value: number, units: Readonly<Record<string, number>>): string {
  if (value === 0) return "0";
  const [unit, size] = Object.entries(units).find(([, size]) => value % size === 0)!;
  return `${formatCount(value / size)} ${unit}`;
}
