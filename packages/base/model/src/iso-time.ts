// Converts between Unix times and ISO 8601 text in UTC.

/** The bounds of the years 0000 to 9999. RFC 3339 has no other times, but a record's timestamp may be any. */
const timeMsMin = -62_167_219_200_000;
const timeMsMax = 253_402_300_799_999;

/**
 * Formats Unix milliseconds as in 2026-05-01T12:00:00.000Z. Clamps the time to the years 0000 to 9999.
 * @throws {RangeError} for NaN.
 */
export function isoTimeOf(timeMs: number): string {
  return new Date(Math.max(timeMsMin, Math.min(timeMs, timeMsMax))).toISOString();
}

/** Returns the Unix milliseconds at which a date such as 2026-05-01 starts in UTC. Undefined if it does not exist. */
export function startOfDateMs(date: string): number | undefined {
  // `Date` moves February 30 into March, which the round trip detects.
  const startMs = new Date(`${date}T00:00:00Z`).getTime();
  return !Number.isNaN(startMs) && isoTimeOf(startMs).slice(0, 10) === date ? startMs : undefined;
}
