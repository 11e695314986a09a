// Finds the records that a redrive wrote for another group, which are no jobs of this one.

import { queueHeaders } from "@varve/model";
import { redriveMarkOf } from "@varve/record";
import { awaited, type Task } from "@varve/runtime";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import type { RecordRun } from "../records/record-run.ts";

/**
 * The most coordinator lookups that one log read makes to decide whether resent dead letters are meant
 * for another group, and so must be skipped. A lookup is needed if the record's header names a group but
 * no topic. Beyond this limit, such records become ordinary jobs.
 */
const lookUpsMax = 16;

export function hasRedriveMark({ rules }: RecordRun): boolean {
  return rules.length > 0 && rules.some(({ key }) => key === queueHeaders.onlyGroup);
}

/**
 * Removes from a log read the dead letters that were sent back to this topic for another group only.
 * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE
 */
export function* withoutForeignCopies<Read extends { readonly runs: readonly RecordRun[] }>(
  { router }: QueueContext,
  { groupId, partition: { id }, signal }: QueuePlace,
  read: Read,
): Task<Read> {
  const copies = new Set<RecordRun>();
  const readers = new Map<string, boolean>();
  for (const run of read.runs.filter(hasRedriveMark)) {
    const mark = redriveMarkOf(run.record(), id.topicId);
    if (mark === undefined || mark.groupId === groupId) continue;
    // A mark without a scope has been forwarded from another topic if its group does not read this one.
    if (!mark.isScoped && !readers.has(mark.groupId) && readers.size < lookUpsMax) {
      const found = yield* awaited(router.readers(router.shardOf(mark.groupId), id, signal));
      readers.set(
        mark.groupId,
        found.some((reader) => reader.groupId === mark.groupId),
      );
    }
    if (mark.isScoped || readers.get(mark.groupId)) copies.add(run);
  }
  return { ...read, runs: read.runs.filter((run) => !copies.has(run)) };
}
