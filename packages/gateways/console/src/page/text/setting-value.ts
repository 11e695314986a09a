// Says in words what a setting's value means.

import type { Setting } from "@varve/rest-api";
import { duration } from "./format.ts";

/** Formats a setting's value for display, as `raw` text and in `words`. `raw` is left out if it would mislead. */
export function describeValue({ key, value, isSet }: Pick<Setting, "key" | "value" | "isSet">): {
  readonly raw?: string;
  readonly words?: string;
} {
  // Unless it is set, each worker decides where its queue starts.
  if (value === "" || (key === "share.auto.offset.reset" && !isSet)) return { words: "not set" };
  const number = Number(value);
  if (number >= Number.MAX_SAFE_INTEGER) return { words: "unlimited" };
  if (number === -1) return { raw: value, words: "unlimited" };
  if (number > 0 && key.endsWith(".ms")) return { raw: value, words: duration(number) };
  return number >= 1_024 && key.endsWith(".bytes") ? { raw: value, words: binaryBytes(number) } : { raw: value };
}

/**
 * Formats a size in binary units, since settings are mostly powers of two. A round decimal size keeps a decimal
 * unit.
 */
function binaryBytes(value: number): string {
  const isDecimal = value % 1_000 === 0 && value % 2 ** 20 !== 0;
  const [base, units] = isDecimal ? [1_000, ["kB", "MB", "GB", "TB"]] : [1_024, ["KiB", "MiB", "GiB", "TiB"]];
  const power = units.findLastIndex((_, at) => value >= base ** (at + 1));
  return `${Number((value / base ** (power + 1)).toFixed(1))} ${units[power]}`;
}
