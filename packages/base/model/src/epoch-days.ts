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
