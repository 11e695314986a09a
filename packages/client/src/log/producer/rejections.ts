// Interprets a broker's rejection of a batch. A rejection without known details costs
// round trips, not correctness: the batch is then bisected.

import type { Failure } from "@varve/model";
import type { LogRecord } from "@varve/record";

/** The largest batch that a topic accepts, and the setting that says so. */
export interface SizeLimit {
  readonly key: string;
  readonly bytes: number;
}

export const sizeKeys: readonly string[] = ["max.message.bytes", "segment.bytes"];

/**
 * A topic's rule for single records, such as needing a key, by which a broker has rejected a batch. It lets the
 * producer fail only the records that break the rule.
 */
export interface RecordRule {
  readonly isBrokenBy: (record: LogRecord) => boolean;
  readonly message: string;
}

export const keylessRecord = "the record has no key; a topic with cleanup.policy=compact requires one";

export function isTooLarge({ code }: Failure): boolean {
  return code === "MESSAGE_TOO_LARGE" || code === "RECORD_LIST_TOO_LARGE";
}

/**
 * Whether a broker rejected a batch for its size or for invalid records, so that some of its records might be
 * accepted if it is split.
 */
export function blamesRecords(failure: Failure): boolean {
  return isTooLarge(failure) || failure.code === "INVALID_TIMESTAMP" || failure.code === "INVALID_RECORD";
}

export function sizeLimitOf({ details }: Failure): SizeLimit | undefined {
  if (details?.limit === undefined || !sizeKeys.includes(details.reason)) return undefined;
  return { key: details.reason, bytes: details.limit };
}

export function recordRuleOf({ code, details }: Failure): RecordRule | undefined {
  if (details?.reason === "cleanup.policy") {
    return {
      isBrokenBy: ({ key }) => key === null,
      message: keylessRecord,
    };
  }
  const { reason, limit, nowMs } = details ?? {};
  if (code !== "INVALID_TIMESTAMP" || limit === undefined || nowMs === undefined) return undefined;
  const [sign, direction] = reason === "message.timestamp.before.max.ms" ? [-1, "behind"] : [1, "ahead of"];
  const bound = `more than ${limit} ms ${direction} ${nowMs}`;
  return {
    isBrokenBy: ({ timestamp }) => timestamp !== -1 && sign * (timestamp - nowMs) > limit,
    message: `the record's timestamp is ${bound}, the broker's time (${reason}); timestamps are in milliseconds`,
  };
}

/** The error for a batch of one record that exceeds the topic's limit. */
export function oversizedRecord(batch: Uint8Array, { key, bytes }: SizeLimit): Failure {
  const message = `the record's batch has ${batch.length} bytes, and the topic's ${key} is ${bytes}; raise that setting to store it`;
  return { code: key === "segment.bytes" ? "RECORD_LIST_TOO_LARGE" : "MESSAGE_TOO_LARGE", message };
}
