// Reads which messages a subscription has acked above its start offsets, and acks them again after a seek.

import type { Gateway, Named } from "@varve/gateway";
import { toOffset } from "@varve/model";
import { snapshotAcksMax } from "../limits.ts";
import type { OffsetRange } from "./registries.ts";

/** The most messages of one partition's backlog that are searched for acked ones when a snapshot is created. */
const listedJobsMax = 100_000;
const pageJobsMax = 10_000;

/**
 * Finds up to `snapshotAcksMax` acked messages behind unacked ones, for a snapshot. It acts as the node, so check
 * the caller's permission first.
 */
export async function ackedRanges(
  gateway: Gateway,
  { topic, groupId }: Named<unknown>,
  startOffsets: readonly number[],
  signal: AbortSignal,
): Promise<readonly OffsetRange[]> {
  const varve = await gateway.node.client();
  // Read first: an offset below the end that a later listing lacks is finished.
  const ends = await varve.admin.listOffsets(topic, "latest", { isolation: "read-committed", signal });
  const ranges: OffsetRange[] = [];
  let left = snapshotAcksMax;
  for (const [partition, start] of startOffsets.entries()) {
    const end = Math.min(ends[partition]?.offset ?? start, start + listedJobsMax);
    let next = start;
    const ackedBelow = (offset: number) => {
      const count = Math.min(Math.min(offset, end) - next, left);
      if (count <= 0) return;
      ranges.push([partition, next, count]);
      left -= count;
    };
    while (next < end && left > 0) {
      const query = { groupId: groupId!, fromOffset: toOffset(next), limit: pageJobsMax, states: [] };
      const page = await varve.raw.jobs.summaries({ topic, partition }, query, signal);
      if (page === undefined) break;
      for (const { offset } of page.jobs) {
        ackedBelow(offset);
        next = offset + 1;
      }
      ackedBelow(page.nextOffset ?? end);
      next = page.nextOffset ?? end;
    }
  }
  return ranges;
}

/**
 * Acknowledges, as the node, the messages that a snapshot records as acked. One that a subscriber has received
 * meanwhile stays with it.
 */
export async function ackAgain(
  gateway: Gateway,
  { topic, topicId, groupId }: Named<unknown>,
  ranges: readonly OffsetRange[],
  signal: AbortSignal,
): Promise<void> {
  const { raw } = await gateway.node.client();
  for (const [partition, some] of Map.groupBy(ranges, ([partition]) => partition)) {
    const offsets = some.flatMap(([, first, count]) => Array.from({ length: count }, (_, at) => toOffset(first + at)));
    await raw.jobs.cancel(groupId!, { topic, topicId, partition }, offsets, signal);
  }
}
