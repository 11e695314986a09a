// Reads the time for which an HTTP server asks its client to wait (RFC 9110, section 10.2.3).

/** The longest wait that a server can ask for, so that one wrong header does not stop a client for days. */
export const retryAfterMsMax = 600_000;

const months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const httpDate = /^\w{3}, (\d\d) (\w{3}) (\d{4}) (\d\d):(\d\d):(\d\d) GMT$/;

/**
 * Parses a `Retry-After` header, which has a number of seconds or a date.
 * @param nowMs the Unix time, from which the wait for a date is counted.
 * @returns at most `retryAfterMsMax`; 0 if the header is missing or invalid.
 */
export function parseRetryAfterMs(header: string | null | undefined, nowMs: number): number {
  const seconds = Number(header ?? 0);
  const waitMs = Number.isNaN(seconds) ? parseHttpDateMs(header!) - nowMs : seconds * 1_000;
  return waitMs > 0 ? Math.min(Math.ceil(waitMs), retryAfterMsMax) : 0;
}

/** Parses a date such as "Tue, 01 Jan 2030 00:00:30 GMT" into Unix ms, or NaN. */
function parseHttpDateMs(text: string): number {
  const [, day, monthName = "", year, hours, minutes, seconds] = httpDate.exec(text) ?? [];
  const month = months.indexOf(monthName);
  if (month < 0) return Number.NaN;
  return Date.UTC(Number(year), month, Number(day), Number(hours), Number(minutes), Number(seconds));
}
