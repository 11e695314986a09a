// What the ledger reads from the stored state of a group's queue partitions.

import type { JobIdHash } from "@varve/api";
import { failureOf, parseQueueConfig } from "@varve/model";
import { configOf } from "../coordinator/decisions.ts";
import type { PartitionKey } from "../coordinator/records.ts";
import type { ShardState, StoredPartition } from "../coordinator/state.ts";
import { decodeBlock, offsetsIn } from "../partition/block-codec.ts";
import { decodeHead, type Head, headIndex } from "../partition/head-codec.ts";
import { blockOf } from "../partition/job-rows.ts";
import { hasPackedJob } from "../partition/packed-block.ts";
import type { Located } from "./ledger-state.ts";

export interface LedgerSettings {
  readonly windowMs: number;
  readonly resultRetentionMs: number;
}

/**
 * The least time for which a job's result is kept, so that a waiting sender gets it even with a retention
 * of 0.
 */
const resultRetentionMsMin = 1_000;

export function settingsOf(state: ShardState, groupId: string): LedgerSettings {
  const settings = parseQueueConfig(configOf(state, groupId));
  return {
    windowMs: settings["share.deduplication.window.ms"],
    resultRetentionMs: Math.max(resultRetentionMsMin, settings["share.result.retention.ms"]),
  };
}

export function storedPartition({ groups }: ShardState, key: PartitionKey): StoredPartition | undefined {
  return groups.get(key.groupId)?.topics.get(key.topicId)?.partitions.get(key.partition);
}

/**
 * Whether the group has a stored position in the partition. If not, any job ids and outcomes kept for it
 * there are left over from deleted state, and must be ignored.
 */
export function isStarted(state: ShardState, key: PartitionKey): boolean {
  return storedPartition(state, key)?.blocks.has(headIndex) ?? false;
}

/**
 * The group's stored read position in the partition. Undefined if the group has not started there, or
 * the stored bytes are malformed.
 */
export function storedHead(state: ShardState, key: PartitionKey): Head | undefined {
  return headOf(storedPartition(state, key)?.blocks.peek(headIndex));
}

export function headOf(bytes: Uint8Array | undefined): Head | undefined {
  return bytes && readable(() => decodeHead({ index: headIndex, bytes }).head);
}

/**
 * Returns a function that tells whether the queue's stored state has an unfinished job at an offset.
 * The function caches the range of offsets that it last decoded, so calls in offset order are cheap.
 */
export function listedJobs(state: ShardState, key: PartitionKey): (offset: number) => boolean {
  let last: { readonly index: number; readonly offsets: ReadonlySet<number> | undefined } | undefined;
  return (offset) => {
    const index = blockOf(offset) + 1;
    if (last?.index !== index) {
      const bytes = storedPartition(state, key)?.blocks.peek(index);
      const offsets = bytes === undefined ? [] : readable(() => offsetsIn({ index, bytes }));
      last = { index, offsets: offsets && new Set(offsets) };
    }
    return last.offsets?.has(offset) ?? true;
  };
}

/**
 * Whether a job that the queue has read should keep its result, but is not tracked by the coordinator yet. That holds
 * for some delayed or blocked jobs while they are packed.
 */
export function isUnregistered(state: ShardState, key: PartitionKey, offset: number): boolean {
  const index = blockOf(offset) + 1;
  const bytes = storedPartition(state, key)?.blocks.peek(index);
  if (bytes === undefined || !hasPackedJob(bytes, offset) || offset < (storedHead(state, key)?.floor ?? 0))
    return false;
  const packed = readable(() => decodeBlock({ index, bytes }).packed);
  return packed?.job(packed.offsets.indexOf(offset)).isUnregistered ?? false;
}

/**
 * Finds the coordinator's records of the group's jobs with this id. It omits jobs that were dropped as
 * duplicates, and jobs in partitions whose queue state has been deleted.
 */
export function liveJobsWithId(state: ShardState, groupId: string, id: JobIdHash): Located[] {
  return state.ledger.jobsWithId(groupId, id).filter(({ partition }) => isStarted(state, partition.key));
}

/**
 * Decodes stored queue state, or returns undefined if it is malformed. The partition's leader reports
 * that error.
 */
function readable<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    failureOf(error);
    return undefined;
  }
}
