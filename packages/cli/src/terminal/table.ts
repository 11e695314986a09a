// Formats tables, counts and sizes.

import { printable } from "@varve/model";

export { printable };

/** Aligns columns, numeric ones to the right. Each row must have one cell per heading. */
export function table(heads: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  const texts = rows.map((row) => row.map((cell) => printable(String(cell))));
  const widths = heads.map((head, at) => texts.reduce((width, row) => Math.max(width, row[at]!.length), head.length));
  const isNumeric = heads.map((_, at) => rows.length > 0 && rows.every((row) => typeof row[at] === "number"));
  const line = (cells: readonly string[]) =>
    cells
      .map((cell, at) => (isNumeric[at] ? cell.padStart(widths[at]!) : cell.padEnd(widths[at]!)))
      .join("  ")
      .trimEnd();
  return [line(heads), ...texts.map(line)].join("\n");
}

/** Formats a count with its noun, as in `1 member` or `2 members`. */
export function counted(count: number, noun: string): string {
  return `${grouped(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** Like `counted`, but without thousands separators. */
export function plainCounted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Formats a number with thousands separators, as in `1,234,567`. */
export function grouped(count: number): string {
  return String(Math.round(count)).replaceAll(/\B(?=(\d{3})+$)/g, ",");
}

/** Formats a size with three digits and a decimal unit, as in `12.3 MB`. */
export function sized(bytes: number): string {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let value = bytes;
  let unit = 0;
  while (value >= 999.5 && unit < units.length - 1) {
    value /= 1000;
    unit += 1;
  }
  const digits = unit === 0 || value >= 100 ? 0 : value >= 10 ? 1 : 2;
  return `${value.toFixed(digits)} ${units[unit]}`;
}

const cellLengthMax = 60;

/** Prepares text for a table cell: shortens it if it is long, and shows `-` if it is missing. */
export function cell(text: string | undefined): string {
  if (!text) return "-";
  return text.length > cellLengthMax ? `${text.slice(0, cellLengthMax - 1)}…` : text;
}
