// A job's log: lines of text, of which the newest are kept.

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

const dayMs = 86_400_000;

/** Formats the time of a job's log line in ISO 8601. `sequence` fills three digits below the millisecond. */
export function logTimeOf(timeMs: number, sequence: number): string {
  const pad = (value: number, digits = 2) => String(Math.floor(value)).padStart(digits, "0");
  let [year, month, days] = [1970, 1, Math.floor(timeMs / dayMs)];
  const leapDays = () => Number(year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0));
  const monthDays = () => (month === 2 ? 28 + leapDays() : 30 + ((month + (month >> 3)) % 2));
  for (; days >= 365 + leapDays(); year += 1) days -= 365 + leapDays();
  for (; days >= monthDays(); month += 1) days -= monthDays();
  const clock = [(timeMs / 3_600_000) % 24, (timeMs / 60_000) % 60, (timeMs / 1_000) % 60].map((part) => pad(part));
  return `${year}-${pad(month)}-${pad(days + 1)}T${clock.join(":")}.${pad(timeMs % 1_000, 3)}${pad(sequence % 1_000, 3)}Z`;
}
