// Warns of a byte rate that probably lacks its unit.

const plausibleRateMin = 1_000;

/**
 * Warns if a flag's byte rate is so low that it probably lacks its unit.
 * @param rate in bytes per second; 0 and undefined mean no limit.
 */
export function warnOfTinyRate(say: (line: string) => void, flag: string, rate: number | undefined): void {
  if (rate !== undefined && rate > 0 && rate < plausibleRateMin)
    say(`varve: warning: --${flag} is ${rate} bytes per second; did you mean ${rate}MB?`);
}
