// A repair runs a key's jobs in the order of the log, but a delayed job has joined its key's order only when it was due.

import { listFirst, queueHeaders } from "@varve/model";
import type { Context } from "../context.ts";
import { ReplayError } from "../error.ts";
import { type TopicRange, withoutExpired } from "../range.ts";
import { readRange } from "../reader.ts";
import { hashOfKey, type RepairScan } from "./scan.ts";

/** Rejects a repair with a job that may overtake a delayed one of its key, which may lie anywhere before it. */
export async function rejectOvertaking(
  context: Context,
  range: TopicRange,
  scan: RepairScan,
  ends: readonly number[],
): Promise<void> {
  const partitions = ends.map((until, partition) => ({ partition, from: 0, until }));
  const log = await withoutExpired(context, { ...range, partitions }, true);
  const dueMsByKey = new Map<number, number>();
  const keys = new Set<string>();
  for await (const { partition, records } of readRange(context, log, { reusesBuffers: true })) {
    for (const record of records) {
      const hash = record.key === null ? -1 : hashOfKey(record.key);
      if (!scan.keys.has(hash) || scan.skipped.get(partition)?.has(record.offset)) continue;
      const dueMs = Number(record.header(queueHeaders.deliverAt)) || 0;
      const earlierMs = dueMsByKey.get(hash) ?? 0;
      const overtakes = Math.max(dueMs, record.timestamp) < earlierMs && scan.foundIn(partition).all.has(record.offset);
      if (overtakes) keys.add(JSON.stringify(record.keyText()));
      dueMsByKey.set(hash, Math.max(dueMs, earlierMs));
    }
  }
  if (keys.size === 0) return;
  const problem = `jobs of the keys ${listFirst([...keys], 20)} may have run out of the log's order because of a delay, which a repair cannot repeat`;
  throw new ReplayError("invalid", `${problem}; leave those keys out, as with !(key in […]), and add their jobs again`);
}
