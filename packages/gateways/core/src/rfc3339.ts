// Formats a Unix time as in RFC 3339, without `Date`, which only the ports may use.

const dayMs = 86_400_000;
/** The number of days in the Gregorian calendar's cycle of 400 years. */
const cycleDays = 146_097;

/**
 * Formats a Unix time as RFC 3339 text.
 * @param timeMs whole and not negative.
 */
export function formatTime(timeMs: number, zone: "Z" | "+00:00" = "Z"): string {
  let day = Math.floor(timeMs / dayMs) % cycleDays;
  let year = 1970 + 400 * Math.floor(timeMs / dayMs / cycleDays);
  const leapDays = () => (year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0) ? 1 : 0);
  for (; day >= 365 + leapDays(); year += 1) day -= 365 + leapDays();
  const monthDays = [31, 28 + leapDays(), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
  let month = 0;
  for (; day >= monthDays[month]!; month += 1) day -= monthDays[month]!;
  const ms = timeMs % dayMs;
  const time = [ms / 3_600_000, (ms / 60_000) % 60, (ms / 1_000) % 60].map((part) => padded(part, 2)).join(":");
  return `${year}-${padded(month + 1, 2)}-${padded(day + 1, 2)}T${time}.${padded(ms % 1_000, 3)}${zone}`;
}

function padded(value: number, digits: number): string {
  return String(Math.floor(value)).padStart(digits, "0");
}
