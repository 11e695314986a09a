// Calendar arithmetic for pure packages, which have no `Date`.

/**
 * Counts the days from 1970-01-01 to a Gregorian date.
 * @param month from 1 to 12, or 13 for the next January.
 */
export function epochDaysOf(year: number, month: number, day: number): number {
  // In a year that starts in March, the leap day is last.
  const years = month <= 2 ? year - 1 : year;
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400);
  return 365 * years + leapDays + Math.floor((153 * ((month + 9) % 12) + 2) / 5) + day - 719_469;
}

/** Formats a time since 1970, in Unix milliseconds, in ISO 8601. */
export function isoTimeOf(timeMs: number): string {
  const pad = (value: number, digits = 2) => String(Math.floor(value)).padStart(digits, "0");
  let [year, month, days] = [1970, 1, Math.floor(timeMs / 86_400_000)];
  const leapDays = () => Number(year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0));
  const monthDays = () => (month === 2 ? 28 + leapDays() : 30 + ((month + (month >> 3)) % 2));
  for (; days >= 365 + leapDays(); year += 1) days -= 365 + leapDays();
  for (; days >= monthDays(); month += 1) days -= monthDays();
  const clock = [(timeMs / 3_600_000) % 24, (timeMs / 60_000) % 60, (timeMs / 1_000) % 60].map((part) => pad(part));
  return `${year}-${pad(month)}-${pad(days + 1)}T${clock.join(":")}.${pad(timeMs % 1_000, 3)}Z`;
}
