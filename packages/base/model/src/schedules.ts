// The headers, limits and defaults of schedules. See docs/schedules.md.

/** The headers that the broker adds to each record that a schedule produces. */
export const scheduleHeaders = {
  name: "varve.schedule",
  /** The header with the time at which the scheduled record was due, in decimal Unix milliseconds. */
  tick: "varve.schedule.tick",
  /** The header that is "1" if a user triggered the schedule by hand. `tick` is then the time of the request. */
  manual: "varve.schedule.manual",
} as const;

export const scheduleLimits = {
  nameLengthMax: 200,
  cronLengthMax: 200,
  everyMsMin: 100,
  /** The most bytes in the key, value and headers of a schedule's record together. */
  recordBytesMax: 262_144,
  headersMax: 100,
  /**
   * The lowest value of a schedule's grace period, which is how late a record may still be produced. With less, an
   * ordinary delay would count as a missed run.
   */
  graceMsMin: 1_000,
  catchUpMax: 1_000,
  previewTicksMax: 100,
  pageSchedulesMax: 500,
  /** The most schedules in a cluster. `bytesMax` is also per cluster. */
  schedulesMax: 100_000,
  bytesMax: 67_108_864,
  /** The fraction of `schedulesMax` and `bytesMax` that is available to a user who may not alter the cluster. */
  ownerShare: 0.125,
} as const;

export const scheduleDefaults = { timeZone: "UTC", missed: "once", graceMs: 60_000, catchUpMax: 100 } as const;
