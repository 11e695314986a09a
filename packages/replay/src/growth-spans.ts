// Splits a range where its topic grew. A key is in one partition within each span, so reading the spans one after
// another keeps its order, and waits for nothing outside the range.

import type { Growth } from "@varve/model";
import type { Context } from "./context.ts";
import { type LogRange, nonEmpty, offsetCount, type TopicRange } from "./range.ts";

/** Returns the parts of a range that were written under one partition count, oldest first, without empty ones. */
export async function growthSpans(context: Context, range: LogRange): Promise<LogRange[]> {
  const growths = nonEmpty(range.partitions).length > 1 ? await growthsOf(context, range) : [];
  const spans: LogRange[] = [];
  let rest = range.partitions;
  for (const { points } of growths) {
    const partitions = rest.map(({ partition, from, until }) => {
      return { partition, from, until: Math.max(from, Math.min(until, points[partition] ?? 0)) };
    });
    spans.push({ ...range, partitions });
    rest = rest.map((each, at) => ({ ...each, from: partitions[at]!.until }));
  }
  return [...spans, { ...range, partitions: rest }].filter(({ partitions }) => offsetCount(partitions) > 0);
}

/** Whether a range has records from before its topic grew to the range's partition count. */
export async function precedesGrowth(context: Context, range: TopicRange): Promise<boolean> {
  const growths = await growthsOf(context, range);
  const { points = [] } = growths.findLast((growth) => growth.points.length < range.partitionCount) ?? {};
  return range.partitions.some(({ partition, from, until }) => from < Math.min(until, points[partition] ?? 0));
}

async function growthsOf({ varve, signal }: Context, { topic }: LogRange): Promise<readonly Growth[]> {
  return (await varve.admin.describeTopic(topic, { signal })).growths ?? [];
}
