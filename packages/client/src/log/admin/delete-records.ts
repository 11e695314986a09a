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
  for (const entry of records) {
    const hasOffset = Number.isSafeInteger(entry.before);
    if (hasOffset) context.unknownOptions.check("deleteRecords", entry);
    // Only `{ partition }` means all records. A misnamed `before`, or a lookup that found no offset, must not.
    const other = Object.keys(entry).find((key) => key !== "partition");
    if (hasOffset || other === undefined) continue;
    const problem =
      "before" in entry
        ? `before is ${typeof entry.before === "string" ? "a string" : entry.before}`
        : `unknown option "${other}"`;
    const remedy = "use before with an offset, or only partition to delete all records";
    throw new ClusterError("INVALID_CONFIG", `deleteRecords: ${problem}; ${remedy}. Nothing was deleted`);
  }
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
  return callLeaders(context, operation, items, options.signal);
}
