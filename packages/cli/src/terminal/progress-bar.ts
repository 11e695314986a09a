// Lays out one line with a progress bar, for a terminal.

import { sized } from "./table.ts";

const barColumns = 20;

/**
 * Formats a progress bar, such as `restoring [#####---------------] 25% 250 MB of 1.00 GB`, or only the label and
 * the bytes if the total is unknown. Repeated work may take `bytes` past the total.
 */
export function progressBar(label: string, bytes: number, totalBytes: number | undefined): string {
  if (!totalBytes) return `${label}: ${sized(bytes)}`;
  const doneBytes = Math.min(bytes, totalBytes);
  return `${label} ${barOf(doneBytes, totalBytes)} ${Math.floor((100 * doneBytes) / totalBytes)}%  ${sized(doneBytes)} of ${sized(totalBytes)}`;
}

export function barOf(done: number, total: number): string {
  return `[${"#".repeat(Math.floor((barColumns * done) / total)).padEnd(barColumns, "-")}]`;
}
