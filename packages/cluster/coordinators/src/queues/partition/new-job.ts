// Decides what a record means to a group: a job that is ready, delayed or dead, and its priority and expiry.

import { jobPriorityMax, queueHeaders } from "@varve/model";
import type { RecordHeader } from "@varve/record";
import { malformed, type RecordRules } from "./record-rules.ts";

/** The headers that a queue acts on. */
export const ruleHeaders: readonly string[] = Object.values(queueHeaders);

/** What a queue needs to know of one record, or of consecutive ones that agree in it and have no rules. */
export interface JobSource {
  readonly offset: number;
  readonly count: number;
  /** Milliseconds, or -1 for none. */
  readonly timestamp: number;
  /** 0 without a key. */
  readonly keyHash: number;
  /** Its headers among `ruleHeaders`. */
  readonly rules: readonly RecordHeader[];
}

export interface NewJob {
  readonly offset: number;
  /** How many equal jobs start at `offset`; 1 by default. Only jobs that are `isReservable` come in runs. */
  readonly count?: number;
  readonly keyHash: number;
  readonly dueMs: number;
  readonly isDelayed: boolean;
  /** Set if the job is to be dead-lettered without a delivery. */
  readonly cause: string | undefined;
  /** This and the next two are as in `Job`. */
  readonly priority?: number;
  readonly expiresMs?: number;
  readonly isTracked?: boolean;
  /** Set if the record names a time of delivery, even a past one. */
  readonly isTimed?: boolean;
  /** Set if the record ends without becoming a job. */
  readonly ending?: "deduplicated" | "filtered";
  readonly rules?: RecordRules;
  /** Set if the job is tracked without an id, so that its admission is reported. */
  readonly anonymous?: { readonly keepsResult: boolean };
}

/** A malformed header counts as absent, and sets `cause`. */
export interface JobTraits {
  readonly priority: number;
  readonly expiresMs: number;
  readonly cause: string | undefined;
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const noTraits: JobTraits = { priority: 0, expiresMs: 0, cause: undefined };
const quotedBytesMax = 40;
const unixTime = /^\d{1,15}$/;

/**
 * @param delayMsMax how long the topic keeps the record of a delayed job; Infinity if it has no limit.
 * @param hasTraits whether the cluster's feature level has priorities and expiry.
 */
export function toJob(source: JobSource, delayMsMax: number, nowMs: number, hasTraits = true): NewJob {
  const { offset, count, timestamp, keyHash, rules } = source;
  const writtenMs = timestamp < 0 ? nowMs : timestamp;
  const { priority, expiresMs, cause } = hasTraits ? traitsOf(rules) : noTraits;
  const job = {
    offset,
    count,
    keyHash,
    dueMs: Math.min(writtenMs, nowMs),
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
 * Whether a reservation covers the job. Every leader must agree, so nothing that depends on a clock or the
 * ledger is covered. Nor is a priority, which changes the order of a key's jobs.
 */
export function isReservable(job: NewJob): boolean {
  const { isDelayed, isTimed, expiresMs, isTracked, priority, cause, ending, rules } = job;
  return !isDelayed && !isTimed && !expiresMs && !isTracked && !priority && (cause ?? ending ?? rules) === undefined;
}

export function traitsOf(headers: readonly RecordHeader[]): JobTraits {
  if (headers.length === 0) return noTraits;
  const priorityText = headerText(headers, queueHeaders.priority) ?? "0";
  const expiryText = headerText(headers, queueHeaders.expiresAt);
  // Adding avoids -0.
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
    if (key === name) return value === null ? "" : decoder.decode(value.subarray(0, quotedBytesMax));
  }
  return undefined;
}
