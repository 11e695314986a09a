// `admin.deleteRecords`: raises the log start of partitions, on their leaders.

import type { DeleteRecordsEntry } from "@varve/api";
import { ClusterError, type Offset } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { callLeaders, type LeaderCall, type TopicPartition } from "../../connection/routing/leader-calls.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import type { RecordsBefore } from "./admin-options.ts";

/**
 * Deletes the oldest records of a topic's partitions.
 * @returns the new log start offsets, in request order.
 */
export async function deleteRecords(
  context: ClientContext,
  topic: string,
  records: readonly RecordsBefore[],
  options: CallOptions,
): Promise<readonly Offset[]> {
  for (const entry of records) context.unknownOptions.check("deleteRecords", entry);
  // Resolved before the first attempt, so that a delayed attempt cannot delete newer records.
  const unbounded = records
    .filter(({ before }) => before === undefined)
    .map(({ partition }) => ({ topic, partition, position: "latest" }) as const);
  const ends = (await listPositions(context, unbounded, options.signal)).values();
  const operation: LeaderCall<TopicPartition & RecordsBefore, DeleteRecordsEntry, Offset> = {
    what: `deleting records of ${topic}`,
    entryOf: ({ before }, id) => ({ id, before }),
    call: ({ admin }, entries, signal) => admin.deleteRecords(entries, signal),
  };
  const items = records.map(({ partition, before }) => ({
    topic,
    partition,
    before: before ?? ends.next().value?.offset,
  }));
  records.forEach((entry, at) => {
    // Ignoring a misnamed `before` would delete records that the caller means to keep.
    const misnamed = Object.entries(entry).find(
      ([key, value]) => /offset|before/i.test(key) && Number(value) >= 0 && Number(value) < items[at]!.before!,
    );
    if (entry.before !== undefined || misnamed === undefined) return;
    throw new ClusterError(
      "INVALID_CONFIG",
      `deleteRecords: unknown option "${misnamed[0]}"; use before. Nothing was deleted`,
    );
  });
  return callLeaders(context, operation, items, options.signal);
}
