// Reads a job's id, name and options from its record. As in the broker, the last header of a name counts.

import { decodeUtf8, queueHeaders, workerHeaders } from "@varve/model";
import type { LogRecord } from "@varve/record";

type Headers = Pick<LogRecord, "headers">;

export function idOf(record: Headers): string | undefined {
  return textOf(record, queueHeaders.jobId);
}

export function priorityOf(record: Headers): number {
  return integerOf(record, queueHeaders.priority) ?? 0;
}

/** Returns the jobs with the highest priority first. Brokers list them by partition and offset instead. */
export function byPriority<Job extends { readonly record: Headers }>(jobs: readonly Job[]): readonly Job[] {
  if (jobs.length < 2 || jobs.every(({ record }) => priorityOf(record) === 0)) return jobs;
  const priorities = jobs.map(({ record }) => priorityOf(record));
  return [...jobs.keys()].sort((one, other) => priorities[other]! - priorities[one]!).map((at) => jobs[at]!);
}

/** When a job expires, in milliseconds since the Unix epoch. Undefined if it never does. */
export function expiryOf(record: Headers): number | undefined {
  return integerOf(record, queueHeaders.expiresAt);
}

/** A job's name, as given to `queue.add`. Undefined for a record without the name header. */
export function nameOf(record: Headers): string | undefined {
  return textOf(record, workerHeaders.name);
}

/**
 * The `timeoutMs` that a job was added with. Undefined if the job has none, so that the worker's
 * timeout applies.
 */
export function timeoutOf(record: Headers): number | undefined {
  const timeoutMs = integerOf(record, workerHeaders.timeoutMs);
  return timeoutMs !== undefined && timeoutMs > 0 ? timeoutMs : undefined;
}

/** The `retry.attempts` that a job was added with, or -1 for no limit. Undefined if the queue's limit applies. */
export function attemptsOf(record: Headers): number | undefined {
  return integerOf(record, queueHeaders.attempts);
}

function integerOf(record: Headers, name: string): number | undefined {
  const text = textOf(record, name);
  return text !== undefined && /^-?\d{1,15}$/.test(text) ? Number(text) : undefined;
}

export function textOf({ headers }: Headers, name: string): string | undefined {
  if (headers.length === 0) return undefined;
  const value = headers.findLast(({ key }) => key === name)?.value;
  return value ? decodeUtf8(value) : undefined;
}
