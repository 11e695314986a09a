// The headers, limits and defaults of schedules. See docs/schedules.md.

/** The broker adds these to each record of a schedule. */
export const scheduleHeaders = {
  name: "varve.schedule",
  /** When the record was due, as Unix time in decimal milliseconds. */
  tick: "varve.schedule.tick",
  /** "1" if a user asked for this record. `tick` is then the time of the request. */
  manual: "varve.schedule.manual",
} as const;

export const scheduleLimits = {
  nameLengthMax: 200,
  cronLengthMax: 200,
  everyMsMin: 100,
  /** Of key, value and headers. */
  recordBytesMax: 262_144,
  headersMax: 100,
  /** Below this, an ordinary delay would count as a missed tick. */
  graceMsMin: 1_000,
  catchUpMax: 1_000,
  previewTicksMax: 100,
  pageSchedulesMax: 500,
  /** Per cluster, as is `bytesMax`. */
  schedulesMax: 100_000,
  bytesMax: 67_108_864,
  /** Of both, for a user who may not alter the cluster. */
  ownerShare: 0.125,
} as const;

export const scheduleDefaults = { timeZone: "UTC", missed: "once", graceMs: 60_000, catchUpMax: 100 } as const;
