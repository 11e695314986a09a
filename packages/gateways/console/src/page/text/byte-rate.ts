// Reads and writes the byte rates in forms, without rounding.

import { parseSize } from "@varve/model";

const units = { GB: 1e9, GiB: 2 ** 30, MB: 1e6, MiB: 2 ** 20, kB: 1e3, KiB: 2 ** 10, B: 1 };

/**
 * Parses a typed byte rate.
 * @returns bytes per second, or null for an empty field.
 * @throws if the unit is missing, since a bare 10 is more likely meant as megabytes than as bytes.
 */
export function parseByteRate(label: string, text: string): number | null {
  if (text.trim() === "") return null;
  const rate = parseSize(text.trim().replace(/\/s$/, "")) ?? 0;
  if (Number.isSafeInteger(rate) && rate >= 1) return rate;
  throw new Error(`${label} takes a size with its unit, such as 10MB, or nothing for no limit`);
}

/** Formats a byte rate in a form that the command line accepts too. Empty for no limit. */
export function byteRateText(rate: number | null): string {
  if (!rate) return "";
  const [unit, size] = Object.entries(units).find(([, size]) => rate % size === 0)!;
  return `${rate / size}${unit}`;
}
