// Finds the time that a range spans, and so how long its replay takes at the original timing.

import { ClusterError, roundedDuration } from "@varve/model";
import type { Context } from "./context.ts";
import type { PartitionRange, TopicRange } from "./range.ts";
import { readRange } from "./reader.ts";

/** How many of a range's last offsets are read to find its last timestamp, since they may be transaction markers. */
const lastOffsetsRead = 4;
/**
 * The longest plausible duration of a replay at the original timing. A longer one more likely has a record with a
 * wrong timestamp.
 */
const plausibleMsMax = 7 * 86_400_000;

/**
 * Returns the oldest and newest timestamp among the records at the ends of a replay's partition ranges. Undefined
 * if no record there has one, or can be read.
 */
export async function timeSpanOf(
  context: Context,
  range: TopicRange,
): Promise<{ readonly firstMs: number; readonly lastMs: number } | undefined> {
  let [firstMs, lastMs] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
  const ends: ((each: PartitionRange) => PartitionRange)[] = [
    (each) => ({ ...each, until: Math.min(each.until, each.from + 1) }),
    (each) => ({ ...each, from: Math.max(each.from, each.until - lastOffsetsRead) }),
  ];
  try {
    for (const endOf of ends) {
      const part = { ...range, partitions: range.partitions.map(endOf) };
      for await (const { records, nextOffset } of readRange(context, part, { partitionMaxBytes: 1 })) {
        for (const { offset, timestamp } of records) {
          if (offset >= nextOffset) break;
          if (timestamp >= 0) [firstMs, lastMs] = [Math.min(firstMs, timestamp), Math.max(lastMs, timestamp)];
        }
      }
    }
  } catch (error) {
    // The run delivers the records before an unreadable one, and reports the error there.
    if (error instanceof ClusterError && !context.signal.aborted) return undefined;
    throw error;
  }
  return lastMs < firstMs ? undefined : { firstMs, lastMs };
}

/**
 * Returns a sentence on how long the rest of a replay takes at `speed` times the original timing. It is marked as
 * a warning if that is implausibly long.
 */
export async function describeDuration(
  context: Context,
  range: TopicRange,
  speed: number,
): Promise<{ readonly text: string; readonly isWarning: boolean } | undefined> {
  const span = await timeSpanOf(context, range);
  if (span === undefined) return undefined;
  const { firstMs, lastMs } = span;
  const durationMs = (lastMs - firstMs) / speed;
  const text = `At ${speed} times the original speed, the replay takes about ${roundedDuration(durationMs)}.`;
  if (durationMs <= plausibleMsMax) return { text, isWarning: false };
  const advice = "If one of them is wrong, leave that record out of the range, or limit the rate instead.";
  return { text: `${text} Its timestamps run from ${firstMs} to ${lastMs}. ${advice}`, isWarning: true };
}
