// The rule for a read with two time bounds. The SDK, replay, the command line and the gateways all follow it.

/**
 * The record timestamps from `fromMs` up to `untilMs`, exclusive. Producers set timestamps, so the records of a time
 * range may lie anywhere in a log, between other records.
 */
export interface TimeRange {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Returns the time of a `{ timestamp }` bound, and undefined for any other. */
export function timestampOf(bound: unknown): number | undefined {
  return (bound as { timestamp?: number } | undefined)?.timestamp;
}

/**
 * Returns the time range to which a read without a group is limited, if both of its bounds are times. Otherwise a time
 * is a position: the first record at or after it.
 */
export function timeRangeOf(from: unknown, until: unknown): TimeRange | undefined {
  const [fromMs, untilMs] = [from, until].map(timestampOf);
  return fromMs === undefined || untilMs === undefined ? undefined : { fromMs, untilMs };
}

/** Whether a read delivers a record with this timestamp. Without a time range, it delivers all. */
export function isInTimeRange(range: TimeRange | undefined, timestamp: number): boolean {
  return range === undefined || (timestamp >= range.fromMs && timestamp < range.untilMs);
}
