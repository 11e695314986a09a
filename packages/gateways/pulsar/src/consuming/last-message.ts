// Finds the id of a partition's last message, with which a client implements hasMessageAvailable.

import { ClusterError } from "@varve/model";
import type { LedPartition } from "../led-partition.ts";
import { groupByBatch, storedMetadataOf } from "../mapping/outgoing.ts";
import type { MessageId } from "../wire/metadata.ts";

const readOptions = { maxBytes: 1_048_576, waitMs: 0 };
const readsMax = 1_000;

export interface LastMessage {
  readonly last: MessageId;
  readonly acknowledgedUpTo?: MessageId;
}

/**
 * Finds a partition's last message, with the id under which the asking consumer gets it.
 * @param readerStart the offset at which a reader started, if it receives batches as their producer sent them.
 */
export async function lastMessageOf(
  partition: LedPartition,
  readerStart: number | undefined,
  signal: AbortSignal,
): Promise<LastMessage> {
  const ids = partition.messageIds;
  const found = await lastRecordOf(partition, signal);
  if (found === undefined) return { last: ids.idOf(-1) };
  const { offset, batchIndex } = found;
  if (readerStart === undefined) return { last: ids.idOf(offset) };
  const entry = offset - batchIndex;
  let last = ids.idOf(offset);
  if (batchIndex > 0 && entry >= 0 && (readerStart <= entry || readerStart > offset)) {
    const [messages] = groupByBatch((await partition.read(entry, readOptions, signal)).records);
    if (messages?.length === batchIndex + 1) last = { ...ids.idOf(entry), batchIndex };
  }
  return { last, acknowledgedUpTo: ids.idOf(Math.min(readerStart - 1, last.entryId)) };
}

/**
 * Finds a partition's last record. It searches backward in doubling steps, since the log may end in aborted or
 * compacted records.
 */
async function lastRecordOf(partition: LedPartition, signal: AbortSignal) {
  const start = (await partition.offsetAt({ kind: "earliest" }, signal)) ?? 0;
  let reads = 0;
  for (let end = await partition.end(signal), step = 1; end > start; end -= step, step *= 2) {
    let found: { readonly offset: number; readonly batchIndex: number } | undefined;
    for (let from = Math.max(start, end - step); from < end; reads += 1) {
      const { records, nextOffset } = await partition.read(from, readOptions, signal);
      if (nextOffset <= from || reads === readsMax)
        throw new ClusterError("OFFSET_NOT_AVAILABLE", `cannot find the last message of ${partition.name}`);
      for (const record of records) {
        if (record.offset >= end) break;
        found = { offset: record.offset, batchIndex: storedMetadataOf(record)?.stored.batchIndex ?? 0 };
      }
      from = nextOffset;
    }
    if (found !== undefined) return found;
  }
  return undefined;
}
