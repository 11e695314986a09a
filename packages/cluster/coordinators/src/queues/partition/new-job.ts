// Decides what a record means to a group: a job that is ready, delayed or dead, and its priority and expiry.

import { decodeUtf8, jobPriorityMax, queueHeaders } from "@varve/model";
import type { RecordHeader } from "@varve/record";
import { malformed, type RecordRules } from "./record-rules.ts";

/** The names of the record headers that a queue acts on, such as a job's delivery time, priority and id. */
export const ruleHeaders: readonly string[] = Object.values(queueHeaders);

/** The fields from which a job is made: of one record, or of `count` consecutive records that share them. */
export interface JobSource {
  readonly offset: number;
  readonly count: number;
  /** The record's timestamp in Unix milliseconds, or -1 for none. */
  readonly timestamp: number;
  /** The hash of the record's key, or 0 for a record without a key. */
  readonly keyHash: number;
  /** The record's headers that the queue acts on (`ruleHeaders`), such as a delivery time or a priority. */
  readonly rules: readonly RecordHeader[];
}

export interface NewJob {
  readonly offset: number;
  /**
   * How many identical jobs start at `offset`; 1 by default. A record with a queue header is always a
   * single job.
   */
  readonly count?: number;
  readonly keyHash: number;
  readonly dueMs: number;
  readonly isDelayed: boolean;
  /** Why the job must be dead-lettered without a delivery, as for a malformed header; otherwise undefined. */
  readonly cause: string | undefined;
  /** The job's priority, 0 by default. Jobs with a higher priority are delivered first. */
  readonly priority?: number;
  /** The Unix time from which the job is no longer delivered; 0 or absent for never. */
  readonly expiresMs?: number;
  /** Whether the job's outcome is reported to the coordinator for lookups. */
  readonly isTracked?: boolean;
  /** Whether the record names a delivery time that has already passed. A future time sets `isDelayed` instead. */
  readonly isTimed?: boolean;
  /** Why the record is skipped instead of becoming a job, if it is. */
  readonly ending?: "deduplicated" | "filtered";
  readonly rules?: RecordRules;
  /**
   * Set if the job has no id, but the coordinator must keep its outcome: for its result, flow or
   * deduplication id.
   */
  readonly anonymous?: { readonly keepsResult: boolean };
}

/**
 * A record's priority and expiry time. A malformed header leaves its value at 0, and sets `cause` to the
 * error.
 */
export interface JobTraits {
  readonly priority: number;
  readonly expiresMs: number;
  readonly cause: string | undefined;
}

const noTraits: JobTraits = { priority: 0, expiresMs: 0, cause: undefined };
const quotedBytesMax = 40;
const unixTime = /^\d{1,15}$/;

/**
 * Derives a job from a record's timestamp and headers. An invalid header sets `cause`, which dead-letters
 * the job.
 * @param delayMsMax how long the topic keeps the record of a delayed job; Infinity if it has no limit.
 */
export function toJob(source: JobSource, delayMsMax: number, nowMs: number): NewJob {
  const { offset, count, timestamp, keyHash, rules } = source;
  const writtenMs = timestamp < 0 ? nowMs : timestamp;
  const { priority, expiresMs, cause } = traitsOf(rules);
  const job = {
    offset,
    count,
    keyHash,
    dueMs: Math.min(writtenMs, Math.floor(nowMs)),
    isDelayed: false,
    cause,
    priority,
    expiresMs,
  };
  const text = headerText(rules, queueHeaders.deliverAt);
  if (text === undefined || job.cause !== undefined) return job;
  if (!unixTime.test(text)) return { ...job, cause: malformed(queueHeaders.deliverAt, text, "a Unix time in ms") };
  const dueMs = Number(text);
  if (dueMs <= nowMs) return { ...job, dueMs: Math.max(dueMs, job.dueMs), isTimed: true };
  if (dueMs - writtenMs <= delayMsMax) return { ...job, dueMs, isDelayed: true };
  return {
    ...job,
    cause: `the delay of ${dueMs - writtenMs} ms exceeds the ${delayMsMax} ms for which the topic's retention keeps a job`,
  };
}

/**
 * Whether a job is simple enough to be delivered before its lock is stored. After a crash, the next
 * leader must tell from the record alone that the job may be running. So the job must have no delivery
 * time, expiry, priority, id, deduplication id or flow. It may keep its result and have retry options.
 */
export function isReservable(job: NewJob): boolean {
  const { isDelayed, isTimed, expiresMs, isTracked, anonymous, priority, cause, ending, rules } = job;
  if (isDelayed || isTimed || expiresMs || priority || (isTracked && anonymous === undefined)) return false;
  return (cause ?? ending ?? rules?.deduplication ?? rules?.flow ?? rules?.origin) === undefined;
}

export function traitsOf(headers: readonly RecordHeader[]): JobTraits {
  if (headers.length === 0) return noTraits;
  const priorityText = headerText(headers, queueHeaders.priority) ?? "0";
  const expiryText = headerText(headers, queueHeaders.expiresAt);
  // Adding 0 turns -0 into 0.
  const priority = /^-?\d{1,3}$/.test(priorityText) ? Number(priorityText) + 0 : Number.NaN;
  if (!(Math.abs(priority) <= jobPriorityMax)) {
    const expected = `a whole number from -${jobPriorityMax} to ${jobPriorityMax}`;
    return { priority: 0, expiresMs: 0, cause: malformed(queueHeaders.priority, priorityText, expected) };
  }
  if (expiryText === undefined) return { priority, expiresMs: 0, cause: undefined };
  return unixTime.test(expiryText)
    ? { priority, expiresMs: Math.max(1, Number(expiryText)), cause: undefined }
    : { priority, expiresMs: 0, cause: malformed(queueHeaders.expiresAt, expiryText, "a Unix time in ms") };
}

function headerText(headers: readonly RecordHeader[], name: string): string | undefined {
  for (let at = headers.length - 1; at >= 0; at -= 1) {
    const { key, value } = headers[at]!;
    if (key === name) return value === null ? "" : decodeUtf8(value.subarray(0, quotedBytesMax));
  }
  return undefined;
}
