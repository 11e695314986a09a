// The headers of a dead letter: the job's own, and where and why it failed.

import { deadLetterHeaderPrefix, decodeUtf8, isQueueHeader, queueHeaders } from "@varve/model";
import type { HeaderField, LogRecord, RecordHeader } from "@varve/record";

export interface DeadLetterOrigin {
  readonly topic: string;
  /**
   * The topic id and partition as text. With a job's offset appended, it forms the header that tells
   * where a dead letter's job was first added.
   */
  readonly originPrefix?: string;
  readonly partition: number;
  readonly group: string;
  readonly attempts: number;
  readonly error: string;
  readonly stack: string | undefined;
}

/**
 * Where a job's dead letter goes. The target is stored before the letter is sent, so a retry can find the
 * letter.
 */
export interface LetterTarget {
  /** The hash of the dead-letter topic's id. */
  readonly topicHash: number;
  readonly partition: number;
  /**
   * The offset in the dead-letter partition from which a retry checks whether an earlier attempt has
   * already written the dead letter.
   */
  readonly searchFrom: number;
}

/** Identifies the job that a dead letter was written for, so that no job gets a second letter. */
export interface LetterIdentity {
  /** The failed job's topic, partition and group, joined by spaces. */
  readonly queue: string;
  readonly offset: number;
  /** The timestamp of the job's record. The offset alone is ambiguous, since a truncated log reuses offsets. */
  readonly timestamp: string;
}

function letterField(headers: readonly RecordHeader[], name: string): string | undefined {
  const value = headers.findLast(({ key }) => key === deadLetterHeaderPrefix + name)?.value;
  return value ? decodeUtf8(value) : undefined;
}

/** How often a record has been dead-lettered since it was sent or redriven. */
export function hopsOf(headers: readonly RecordHeader[]): number {
  if (letterField(headers, "topic") === undefined) return 0;
  return Math.max(1, Number.parseInt(letterField(headers, "hops") ?? "", 10) || 1);
}

/**
 * Builds a dead letter's headers: the job's own, and where and why it failed. Delivery headers such as a
 * delay are left out, so that any group can read the dead letter at once.
 */
export function deadLetterHeaders({ offset, timestamp, headers }: LogRecord, origin: DeadLetterOrigin): HeaderField[] {
  const earlierHops = hopsOf(headers);
  const { topic, partition, group, attempts, error, stack } = origin;
  const fields = {
    topic,
    partition,
    offset,
    timestamp,
    group,
    attempts,
    error,
    ...(stack && { stack }),
    ...(earlierHops > 0 && { hops: earlierHops + 1 }),
  };
  const deduplicationId = headers.findLast(({ key }) => key === queueHeaders.deduplicationId)?.value;
  return [
    ...headers.filter(({ key }) => !isQueueHeader(key)),
    ...(deduplicationId ? [{ key: queueHeaders.formerDeduplicationId, value: deduplicationId }] : []),
    ...originHeader(headers, origin.originPrefix, offset),
    ...Object.entries(fields).map(([name, value]) => ({ key: deadLetterHeaderPrefix + name, value: String(value) })),
  ];
}

/**
 * Builds the header with a failed job's original position, if the job has a parent or children, or has no id by which
 * its sender could find its result. When the dead letter is redriven, the header links the new job to the waiting
 * parent or sender. A job that fails again keeps its first origin.
 */
function originHeader(headers: readonly RecordHeader[], prefix: string | undefined, offset: number): HeaderField[] {
  const header = (name: string) => headers.findLast(({ key }) => key === name)?.value;
  const isFollowed = header(queueHeaders.flow) || (header(queueHeaders.keepResult) && !header(queueHeaders.jobId));
  const hasOrigin = header(queueHeaders.origin) !== undefined;
  return prefix !== undefined && isFollowed && !hasOrigin ? [{ key: queueHeaders.origin, value: prefix + offset }] : [];
}

/** Reads from a dead letter's headers which job it was written for. Undefined if the record is no dead letter. */
export function letterIdentityOf(headers: readonly RecordHeader[]): LetterIdentity | undefined {
  const [group, topic, partition, offset, timestamp] = ["group", "topic", "partition", "offset", "timestamp"].map(
    (name) => letterField(headers, name),
  );
  if (group === undefined || offset === undefined || timestamp === undefined) return undefined;
  return { queue: `${topic} ${partition} ${group}`, offset: Number(offset), timestamp };
}
