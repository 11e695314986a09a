// Checks the job options of records, and turns them into headers.

import { ClusterError, encodeUtf8, jobIdBytesMax, jobPriorityMax, queueHeaders, uuidToText } from "@varve/model";
import { describeValue, isDate } from "../../base/errors/describe-value.ts";
import type { JobOptions } from "../../base/records/job-options.ts";
import { checkNumbers, namingRecord, type ProducerRecord } from "../../base/records/producer-record.ts";
import { withHeaders } from "../../base/records/with-headers.ts";
import type { ClientContext } from "../../connection/client-context.ts";

/** A time in 1973, in Unix milliseconds. A smaller timestamp was probably given in seconds by mistake. */
const plausibleTimeMsMin = 100_000_000_000;
const implausibleTime =
  "deliverAt is a time before 1974, so the job is due at once; pass a Date or Unix time in milliseconds, not seconds, or use delayMs";
/** The latest time that a `Date` can hold, in Unix milliseconds. */
const timeMsMax = 8_640_000_000_000_000;
/** The latest expiry time that fits into the 15 digits of a job's header, in Unix milliseconds. */
const headerTimeMsMax = 999_999_999_999_999;

/**
 * A job that is ready to send: its record, with the job options as headers, and the facts needed to
 * check that the cluster can honour them.
 */
export interface PreparedJob {
  readonly record: ProducerRecord;
  readonly jobId: string | undefined;
  /**
   * How old a delayed job's record will be when the job is due, for comparison with the topic's
   * retention. Undefined without a delay.
   */
  readonly dueAgeMs: number | undefined;
  /**
   * Text to append to an error about too long a delay. With `deliverAt` it shows the client's clock,
   * which may be wrong; otherwise it is empty.
   */
  readonly clockNote: string;
}

/**
 * Validates job options, and returns a copy of each record with those options as headers.
 * @throws {ClusterError} INVALID_CONFIG for a bad option; also for a malformed record.
 */
export function prepareJobs(
  context: ClientContext,
  records: readonly ProducerRecord[],
  options: JobOptions,
): PreparedJob[] {
  const lacksId = (record: ProducerRecord) => (record?.jobOptions?.jobId ?? null) === null;
  if (options.jobId !== undefined && records.filter(lacksId).length > 1)
    throw invalid("one jobId for a list would drop all its jobs but the first; give each record jobOptions: { jobId }");
  const nowMs = context.ports.clock.wallMs();
  return Array.from(records, (record, at) => {
    try {
      return prepare(context, record, merged(context, record?.jobOptions ?? null, options), nowMs);
    } catch (error) {
      throw namingRecord(error, at, records.length);
    }
  });
}

function merged(context: ClientContext, own: JobOptions | null, shared: JobOptions): JobOptions {
  if (own === null) return shared;
  if (typeof own !== "object" || Array.isArray(own))
    throw invalid(`jobOptions is ${describeValue(own)}; it must be an object, such as { priority: 1 }`);
  context.unknownOptions.check("jobOptions", own);
  const delay = (own.delayMs ?? own.deliverAt ?? null) === null ? shared : own;
  const expiry = (own.expiresInMs ?? own.expiresAt ?? null) === null ? shared : own;
  return {
    delayMs: delay.delayMs ?? undefined,
    deliverAt: delay.deliverAt ?? undefined,
    expiresInMs: expiry.expiresInMs ?? undefined,
    expiresAt: expiry.expiresAt ?? undefined,
    jobId: own.jobId ?? shared.jobId,
    priority: own.priority ?? shared.priority,
    keepResult: own.keepResult ?? shared.keepResult,
  };
}

function prepare(context: ClientContext, given: ProducerRecord, options: JobOptions, nowMs: number): PreparedJob {
  const { priority, keepResult = false } = options;
  const { dueMs, expiryMs } = checkOptions(options, nowMs);
  if (dueMs !== undefined && dueMs > 0 && isImplausible(dueMs, nowMs)) context.unknownOptions.warnOnce(implausibleTime);
  const jobId = options.jobId ?? (keepResult ? uuidToText(context.ports.entropy.bytes(16)) : undefined);
  const headers: Record<string, string> = {};
  if (dueMs !== undefined) headers[queueHeaders.deliverAt] = String(dueMs);
  if (expiryMs !== undefined) headers[queueHeaders.expiresAt] = String(Math.min(expiryMs, headerTimeMsMax));
  if (jobId !== undefined) headers[queueHeaders.jobId] = jobId;
  if (priority !== undefined) headers[queueHeaders.priority] = String(priority);
  if (keepResult) headers[queueHeaders.keepResult] = "1";
  const { key, value, timestamp, partition, headers: all } = withHeaders(given, headers);
  context.unknownOptions.check("record", given);
  const record = { key, value, timestamp, partition, headers: all };
  checkNumbers(record);
  return {
    record,
    jobId,
    dueAgeMs: dueMs === undefined ? undefined : dueMs - Math.min(nowMs, record.timestamp ?? nowMs),
    clockNote: options.deliverAt === undefined ? "" : ` (deliverAt is ${dueMs}, and the client's clock shows ${nowMs})`,
  };
}

/**
 * Validates job options for a record that is sent later. The result survives JSON: its times are absolute
 * numbers, and it has no undefined fields.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function storableJobOptions(given: JobOptions, nowMs: number): JobOptions {
  // As in a record's `jobOptions`, null counts as absent.
  const options: JobOptions = Object.fromEntries(Object.entries(given).filter(([, value]) => (value ?? null) !== null));
  const { delayMs: _delay, expiresInMs: _expiry, ...timeless } = options;
  const { dueMs, expiryMs } = checkOptions(options, nowMs);
  return {
    ...timeless,
    ...(dueMs !== undefined && { deliverAt: Math.min(dueMs, timeMsMax) }),
    ...(expiryMs !== undefined && { expiresAt: Math.min(expiryMs, timeMsMax) }),
  };
}

/**
 * Validates a job's options.
 * @returns when the job is due and when it expires, in Unix milliseconds.
 */
function checkOptions(options: JobOptions, nowMs: number): { dueMs: number | undefined; expiryMs: number | undefined } {
  const { jobId, priority, keepResult = false } = options;
  const dueMs = timeOf("delayMs", "deliverAt", options, nowMs);
  const expiryMs = timeOf("expiresInMs", "expiresAt", options, nowMs);
  if (typeof keepResult !== "boolean")
    throw invalid(`keepResult is ${describeValue(keepResult)}; it must be true or false`);
  if (jobId !== undefined) checkJobId(jobId);
  if (priority !== undefined) checkPriority(priority);
  if (expiryMs !== undefined) checkExpiry(options, expiryMs, dueMs, nowMs);
  return { dueMs, expiryMs };
}

function timeOf(
  spanName: "delayMs" | "expiresInMs",
  timeName: "deliverAt" | "expiresAt",
  { [spanName]: span, [timeName]: time }: JobOptions,
  nowMs: number,
): number | undefined {
  if (span !== undefined && time !== undefined) throw invalid(`give either ${spanName} or ${timeName}`);
  if (span !== undefined) return checkDelayMs(spanName, span) + nowMs;
  return time === undefined ? undefined : checkDelayMs(timeName, isDate(time) ? time.getTime() : time);
}

function checkJobId(jobId: string): void {
  if (typeof jobId !== "string" || !jobId.isWellFormed())
    throw invalid(`jobId is ${describeValue(jobId)}; it must be a string without unpaired surrogates`);
  const bytes = jobId.length > jobIdBytesMax ? jobId.length : encodeUtf8(jobId).length;
  if (bytes === 0 || bytes > jobIdBytesMax)
    throw invalid(`jobId is ${bytes === 0 ? "empty" : "too long"}; it must have 1 to ${jobIdBytesMax} bytes of UTF-8`);
}

function checkPriority(priority: number): void {
  if (Number.isInteger(priority) && Math.abs(priority) <= jobPriorityMax) return;
  const range = `a whole number from -${jobPriorityMax} to ${jobPriorityMax}; higher ones run first`;
  throw invalid(`priority is ${describeValue(priority)}; it must be ${range}`);
}

/**
 * Rejects an expiry that is clearly a mistake: zero, given in seconds, or before the job is due. An
 * `expiresAt` that has merely passed is allowed, and the queue counts that job as expired.
 */
function checkExpiry({ expiresInMs }: JobOptions, expiryMs: number, dueMs: number | undefined, nowMs: number): void {
  if (expiresInMs === 0) throw invalid("expiresInMs is 0, so the job could never run; leave it out for no expiry");
  if (isImplausible(expiryMs, nowMs))
    throw invalid(
      `expiresAt is ${expiryMs}, a time before 1974; pass a Date or Unix time in milliseconds, not seconds`,
    );
  if (dueMs !== undefined && dueMs > nowMs && expiryMs <= dueMs)
    throw invalid(`the job is due in ${dueMs - nowMs} ms but expires in ${expiryMs - nowMs} ms, so it could never run`);
}

function isImplausible(timeMs: number, nowMs: number): boolean {
  return timeMs < plausibleTimeMsMin && nowMs >= plausibleTimeMsMin;
}

/**
 * Validates a delay option, and rounds it up to whole milliseconds so that no job runs early.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function checkDelayMs(name: string, value: number): number {
  if (typeof value === "number" && value >= 0 && value <= timeMsMax) return Math.ceil(value);
  throw invalid(`${name} is ${describeValue(value)}; it must be a number of milliseconds, 0 or more`);
}

function invalid(problem: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", problem);
}
