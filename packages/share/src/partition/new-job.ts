// Decides what a record means to a group: a job that is ready, delayed or dead, or none of its own.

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

/**
 * @param retentionMs how long the topic keeps records; Infinity if it has no limit.
 * @returns undefined for a record that was redriven to another group.
 */
export function toJob(record: LogRecord, groupId: string, retentionMs: number, nowMs: number): NewJob | undefined {
  const { offset, timestamp, key, headers } = record;
  const onlyGroup = headers.findLast((header) => header.key === queueHeaders.onlyGroup)?.value;
  if (onlyGroup && decoder.decode(onlyGroup) !== groupId) return undefined;
  const writtenMs = timestamp < 0 ? nowMs : timestamp;
  const job = { offset, keyHash: key === null ? 0 : hashBytes(key), dueMs: Math.min(writtenMs, nowMs), isDelayed: false, cause: undefined };
  const delay = headers.findLast((header) => header.key === queueHeaders.deliverAt);
  if (delay === undefined) return job;
  const text = decoder.decode(delay.value?.subarray(0, quotedBytesMax) ?? new Uint8Array(0));
  if (!/^\d{1,15}$/.test(text)) return { ...job, cause: `${queueHeaders.deliverAt} is ${JSON.stringify(text)}, not a Unix time in ms` };
  const dueMs = Number(text);
  if (dueMs <= nowMs) return { ...job, dueMs: Math.max(dueMs, job.dueMs) };
  if (dueMs - writtenMs <= retentionMs) return { ...job, dueMs, isDelayed: true };
  return { ...job, cause: `the delay of ${dueMs - writtenMs} ms exceeds the topic's retention of ${retentionMs} ms` };
}
