// Finds the records that a redrive wrote for another group, which are no jobs of this one.

import { featureLevels } from "@varve/model";
import { type LogRecord, redriveMarkOf } from "@varve/record";
import { awaited, type Task } from "@varve/runtime";
import type { QueueContext, QueuePlace } from "./queue-context.ts";

/** Per read. Marks that name further groups are ignored. */
const lookUpsMax = 16;

/** @throws {ClusterError} COORDINATOR_NOT_AVAILABLE */
export function* withoutForeignCopies<Record extends LogRecord>(
  { broker, router }: QueueContext,
  { groupId, partition: { id }, signal }: QueuePlace,
  records: readonly Record[],
): Task<readonly Record[]> {
  const copies = new Set<Record>();
  const readers = new Map<string, boolean>();
  for (const record of records) {
    const mark = record.headers.length === 0 ? undefined : redriveMarkOf(record, id.topicId);
    if (mark === undefined || mark.groupId === groupId) continue;
    // A mark without a scope has been forwarded from another topic if its group does not read this one.
    const isCertain = mark.isScoped || broker.metadata.image.featureLevel < featureLevels.queueRetention;
    if (!isCertain && !readers.has(mark.groupId) && readers.size < lookUpsMax) {
      const found = yield* awaited(router.readers(router.shardOf(mark.groupId), id, signal));
      readers.set(
        mark.groupId,
        found.some((reader) => reader.groupId === mark.groupId),
      );
    }
    if (isCertain || readers.get(mark.groupId)) copies.add(record);
  }
  return copies.size === 0 ? records : records.filter((record) => !copies.has(record));
}
