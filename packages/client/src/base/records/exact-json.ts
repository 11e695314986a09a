// Reads and writes JSON without rounding integers beyond 2^53.

import { parseJsonExactly } from "@varve/record";

/** Parses JSON that no schema describes. Only an integer whose digits a number would change becomes a bigint. */
export function parseUntypedJson(text: string): unknown {
  return parseJsonExactly(text, undefined, (digits) => `${Number(digits)}` === digits);
}

/** `JSON.stringify`, which also writes a bigint as an integer. */
export function stringifyExactly(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    const stringify = (mark: string) =>
      JSON.stringify(value, (_, field: unknown) => (typeof field === "bigint" ? `${mark}${field}` : field));
    const taken = new Set(stringify("").match(/bigint\d+:/g));
    let count = 0;
    while (taken.has(`bigint${count}:`)) count += 1;
    return stringify(`bigint${count}:`).replaceAll(new RegExp(`"bigint${count}:(-?\\d+)"`, "g"), "$1");
  }
}
