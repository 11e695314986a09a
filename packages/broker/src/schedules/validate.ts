// Checks a schedule's name and definition, and fills in the defaults.

import type { ScheduleDefinition, ScheduleTiming } from "@varve/api";
import {
  ClusterError,
  encodeUtf8,
  jobPriorityMax,
  queueHeaders,
  scheduleDefaults,
  scheduleHeaders,
  scheduleLimits,
} from "@varve/model";

const { nameLengthMax, cronLengthMax, everyMsMin, graceMsMin, recordBytesMax } = scheduleLimits;
/** The latest time that a schedule may name: 2200-01-01. It also bounds durations, so that sums stay exact. */
const timeMsMax = 7_258_118_400_000;
/**
 * The earliest Unix time that a schedule may name, in 1973. This rejects a time that was given in seconds by
 * mistake, for any date up to the year 5000.
 */
const timeMsMin = 100_000_000_000;

/** Headers that a schedule's record must not have, with the reason. */
const reservedHeaders = new Map<string, string>([
  ...Object.values(scheduleHeaders).map((key) => [key, "the broker sets it"] as const),
  [queueHeaders.priority, "use the priority option"],
  [queueHeaders.expiresAt, "use the expiresInMs option"],
  [queueHeaders.deliverAt, "one time cannot suit every tick"],
  [queueHeaders.jobId, "queues would drop later ticks as duplicates"],
]);

const invalid = (message: string) => new ClusterError("INVALID_CONFIG", message);
const quoted = (text: string) => JSON.stringify(text.slice(0, 100));

/**
 * Checks a schedule's name.
 * @throws {ClusterError} INVALID_CONFIG, as do the other checks.
 */
export function checkName(name: string): void {
  if (name.length <= nameLengthMax && /^\w[\w.:-]*$/.test(name)) return;
  const rule = `1 to ${nameLengthMax} letters, digits, "_", ".", ":" or "-", and start with none of the last three`;
  throw invalid(`${quoted(name)} is not a schedule's name; it must have ${rule}`);
}

export function checkRange(name: string, value: number | undefined, min: number, max: number): void {
  if (value !== undefined && !(Number.isInteger(value) && value >= min && value <= max))
    throw invalid(`${name} is ${value}; it must be a whole number from ${min} to ${max}`);
}

/** Checks a schedule's timing, except for the cron expression and time zone, which `ParseCron` checks. */
export function checkTiming(timing: ScheduleTiming): ScheduleTiming {
  const { cron, timeZone, everyMs, startAtMs, endAtMs } = timing;
  if ((cron === undefined) === (everyMs === undefined))
    throw invalid("a schedule needs either a cron expression or an interval");
  if (cron === undefined && timeZone !== undefined)
    throw invalid("an interval ignores time zones; use a cron expression for local times");
  for (const [name, text] of Object.entries({ "cron expression": cron, "time zone": timeZone }))
    if (text !== undefined && text.length > cronLengthMax)
      throw invalid(`the ${name} has more than ${cronLengthMax} characters`);
  checkRange("the interval in milliseconds", everyMs, everyMsMin, timeMsMax);
  for (const [name, timeMs] of Object.entries({ start: startAtMs, end: endAtMs }))
    if (timeMs !== undefined && (timeMs < timeMsMin || timeMs > timeMsMax))
      throw invalid(`the ${name} is ${timeMs}; it must be Unix time in milliseconds, between 1974 and 2199`);
  if (startAtMs !== undefined && endAtMs !== undefined && endAtMs < startAtMs)
    throw invalid("the schedule ends before it starts");
  return cron === undefined ? timing : { ...timing, timeZone: timeZone ?? scheduleDefaults.timeZone };
}

/**
 * Checks a schedule's definition, and fills in its defaults.
 * @throws {ClusterError} INVALID_CONFIG or MESSAGE_TOO_LARGE
 */
export function checkDefinition(definition: ScheduleDefinition): ScheduleDefinition {
  const { key, value, headers, missed = scheduleDefaults.missed, graceMs = scheduleDefaults.graceMs } = definition;
  const timing = checkTiming(definition.timing);
  checkRange("priority", definition.priority, -jobPriorityMax, jobPriorityMax);
  checkRange("expiresInMs", definition.expiresInMs, 1, timeMsMax);
  checkRange("limit", definition.limit, 1, Number.MAX_SAFE_INTEGER);
  checkRange("graceMs", graceMs, graceMsMin, timeMsMax);
  checkRange("catchUpMax", definition.catchUpMax, 1, scheduleLimits.catchUpMax);
  if (!["skip", "once", "all"].includes(missed))
    throw invalid(`missed is ${quoted(missed)}; it must be "skip", "once" or "all"`);
  if (missed !== "all" && definition.catchUpMax !== undefined) throw invalid('catchUpMax needs missed: "all"');
  let bytes = (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) {
    const reason = reservedHeaders.get(header.key);
    if (reason !== undefined) throw invalid(`a schedule cannot have the header ${header.key}: ${reason}`);
    bytes += encodeUtf8(header.key).length + (header.value?.length ?? 0);
  }
  if (bytes > recordBytesMax) {
    const message = `the record has ${bytes} bytes; a schedule's may have ${recordBytesMax}`;
    throw new ClusterError("MESSAGE_TOO_LARGE", message);
  }
  const catchUpMax = missed === "all" ? (definition.catchUpMax ?? scheduleDefaults.catchUpMax) : undefined;
  return { ...definition, timing, missed, graceMs, catchUpMax };
}
