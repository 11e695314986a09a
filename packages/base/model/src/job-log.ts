// A job's log: lines of text, of which the newest are kept.

import { isoTimeOf } from "./iso-time.ts";

/** The most characters that are kept of one job's log. */
export const jobLogLengthMax = 16_384;

/**
 * Appends whole lines to a job's log, and drops the oldest ones beyond `jobLogLengthMax`. A worker resends
 * lines until they are confirmed, so those that `log` already ends with are skipped.
 */
export function appendJobLog(log: string, lines: string): string {
  const overlapAt = log.lastIndexOf(lines.slice(0, lines.indexOf("\n") + 1));
  const isRepeat = overlapAt >= 0 && lines.startsWith(log.slice(overlapAt));
  return newestLines((isRepeat ? log.slice(0, overlapAt) : log) + lines);
}

/** The whole lines at the end of `log` that fit in `jobLogLengthMax`. */
export function newestLines(log: string): string {
  if (log.length <= jobLogLengthMax) return log;
  const newlineAt = log.indexOf("\n", log.length - jobLogLengthMax - 1);
  return newlineAt < 0 ? "" : log.slice(newlineAt + 1);
}

/** Formats the time of a job's log line in ISO 8601. `sequence` fills three digits below the millisecond. */
export function logTimeOf(timeMs: number, sequence: number): string {
  return isoTimeOf(timeMs).replace("Z", `${String(sequence % 1_000).padStart(3, "0")}Z`);
}
