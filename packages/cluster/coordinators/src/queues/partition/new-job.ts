// Decides what a record means to a group: a job that is ready, delayed or dead.

import { queueHeaders } from "@varve/model";
import type { LogRecord } from "@varve/record";
import { hashBytes } from "./hash.ts";

export interface NewJob {
  readonly offset: number;
  readonly keyHash: number;
  readonly dueMs: number;
  readonly isDelayed: boolean;
  /** Set if the job is to be dead-lettered without a delivery. */
  readonly cause: string | undefined;
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const quotedBytesMax = 40;

/** @param delayMsMax how long the topic keeps the record of a delayed job; Infinity if it has no limit. */
export function toJob(record: LogRecord, delayMsMax: number, nowMs: number): NewJob {
  const { offset, timestamp, key, headers } = record;
  const writtenMs = timestamp < 0 ? nowMs : timestamp;
  const job = {
    offset,
    keyHash: key === null ? 0 : hashBytes(key),
    dueMs: Math.min(writtenMs, nowMs),
    isDelayed: false,
    cause: undefined,
  };
  const delay = headers.findLast((header) => header.key === queueHeaders.deliverAt);
  if (delay === undefined) return job;
  const text = decoder.decode(delay.value?.subarray(0, quotedBytesMax) ?? new Uint8Array(0));
  if (!/^\d{1,15}$/.test(text))
    return { ...job, cause: `${queueHeaders.deliverAt} is ${JSON.stringify(text)}, not a Unix time in ms` };
  const dueMs = Number(text);
  if (dueMs <= nowMs) return { ...job, dueMs: Math.max(dueMs, job.dueMs) };
  if (dueMs - writtenMs <= delayMsMax) return { ...job, dueMs, isDelayed: true };
  return {
    ...job,
    cause: `the delay of ${dueMs - writtenMs} ms exceeds the ${delayMsMax} ms for which the topic's retention keeps a job`,
  };
}
