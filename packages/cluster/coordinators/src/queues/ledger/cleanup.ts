// Deletes and ends the tracked jobs that no leader's write mentions: those that have expired, and those that a
// reset, a truncation or a purge has left behind. Each generator yields the records of one small step, which its
// caller must apply before it continues.

import type { NoteKind, PartitionKey } from "../coordinator/records.ts";
import type { ShardState } from "../coordinator/state.ts";
import { type Entry, entryBytes, ledgerBlockOf, ledgerBlockOffsets, readEntries } from "./entries.ts";
import { isNeeded } from "./entry-links.ts";
import { LedgerEdit } from "./ledger-edit.ts";
import { entryAt, type LedgerBlock, type LedgerPartition, type LedgerRecord } from "./ledger-state.ts";
import { endingKeptMsMin, endingKeptMsWhenFull, sendTimeSlackMs } from "./limits.ts";
import type { Period } from "./send-times.ts";
import { type LedgerSettings, listedJobs, storedHead } from "./stored-queue.ts";

export type Cleanup = Iterable<readonly LedgerRecord[]>;

export interface Expiry extends LedgerSettings {
  /**
   * The approximate Unix time after which all of the group's unread records were sent. The ids of jobs
   * sent well before then can be forgotten, since no unread record can duplicate them.
   */
  readonly horizonMs: number;
  /**
   * A period in which none of the group's unread records was sent, although some may be older. The ids of
   * jobs sent well inside it can be forgotten, since no unread record can duplicate them.
   */
  readonly gap: Period;
  readonly nowMs: number;
  /**
   * Whether the coordinator is short of memory, so that finished jobs are kept only as long as
   * deduplication needs.
   */
  readonly isFull: boolean;
}

const nothing: readonly LedgerRecord[] = [];
/**
 * How many job results one step of cleanup looks at. With one per step, their deletion would fall behind a busy
 * queue.
 */
const resultsPerStep = 64;

/**
 * Deletes the ids, outcomes, results, progress and logs that the coordinator keeps for a partition's jobs
 * from the offset `start` on. The jobs are registered again when the leader rereads their records.
 */
export function* forgetFrom(state: ShardState, key: PartitionKey, start: number): Cleanup {
  const partition = state.ledger.partition(key);
  if (partition === undefined) return;
  for (const block of blocksIn(partition, start, Number.POSITIVE_INFINITY))
    yield editBlock(state, block, (edit, { offset }) => offset >= start && edit.delete(offset));
  for (const kind of ["progress", "log"] as const)
    for (const [offset] of partition[kind].oldestFirst())
      yield offset >= start ? [noteTombstone(partition, kind, offset)] : nothing;
}

/**
 * Records the outcome "removed" for the jobs at the offsets [start, end) that the coordinator still lists
 * as unfinished for lookups, but that the queue no longer has, as after a reset.
 */
export function* endDropped(state: ShardState, key: PartitionKey, start: number, end: number, nowMs: number): Cleanup {
  const partition = state.ledger.partition(key);
  const head = storedHead(state, key);
  if (partition === undefined || head === undefined || start >= end) return;
  const isListed = listedJobs(state, key);
  const isDropped = ({ offset, ending }: Entry) =>
    ending === undefined && offset < head.readOffset && (offset < head.floor || !isListed(offset));
  for (const block of blocksIn(partition, start, end)) {
    yield block.unfinished === 0
      ? nothing
      : editBlock(
          state,
          block,
          (edit, entry) => isDropped(entry) && edit.put({ ...entry, ending: "removed", endedMs: nowMs }),
        );
  }
}

/**
 * Deletes the ids and outcomes that the coordinator keeps of a partition's old finished jobs. A job
 * stays as long as a record that the queue has not read yet could be its duplicate. Each step of the
 * generator handles one range of offsets.
 */
export function* expireEntries(state: ShardState, partition: LedgerPartition, expiry: Expiry): Cleanup {
  const { windowMs, resultRetentionMs, horizonMs, gap, nowMs, isFull } = expiry;
  const reachMs = windowMs + sendTimeSlackMs;
  const isOutOfReach = ({ firstSentMs, lastSentMs }: LedgerBlock) =>
    lastSentMs + reachMs <= horizonMs || (firstSentMs - reachMs >= gap.fromMs && lastSentMs + reachMs <= gap.toMs);
  const keptMsMin = isFull ? endingKeptMsWhenFull : Math.max(endingKeptMsMin, windowMs);
  const resultsKeptMs = isFull ? keptMsMin : Math.max(keptMsMin, resultRetentionMs);
  const sentMs = windowMs === 0 ? Infinity : nowMs - reachMs;
  for (const block of partition.spilled.expirable(sentMs, nowMs - keptMsMin, nowMs - resultsKeptMs)) {
    const keptMs = block.keepsResults ? resultsKeptMs : keptMsMin;
    const isExpired =
      block.unfinished * entryBytes < block.bytes.length &&
      block.lastEndedMs + keptMs <= nowMs &&
      (windowMs === 0 || isOutOfReach(block));
    const isUnused = (entry: Entry) =>
      entry.ending !== undefined && !isNeeded(partition, entry, isFull ? Infinity : nowMs);
    yield isExpired ? editBlock(state, block, (edit, entry) => isUnused(entry) && edit.delete(entry.offset)) : nothing;
  }
}

/** Deletes the jobs' results and errors that are past their retention. */
export function* expireResults(partition: LedgerPartition, resultRetentionMs: number, nowMs: number): Cleanup {
  let tombstones: LedgerRecord[] = [];
  let seen = 0;
  for (const [offset, timeMs] of partition.outcome.oldestFirst()) {
    if (timeMs + resultRetentionMs > nowMs) break;
    if (!isNeeded(partition, entryAt(partition, offset), nowMs))
      tombstones.push(noteTombstone(partition, "outcome", offset));
    if (++seen % resultsPerStep > 0) continue;
    yield tombstones;
    tombstones = [];
  }
  yield tombstones;
}

/**
 * Deletes the expired results and errors, and the old logs and progress of jobs that have finished and whose
 * outcomes are no longer kept.
 */
export function* expireNotes(state: ShardState, partition: LedgerPartition, expiry: Expiry): Cleanup {
  const { resultRetentionMs, nowMs } = expiry;
  yield* expireResults(partition, resultRetentionMs, nowMs);
  for (const [offset, timeMs] of partition.log.oldestFirst()) {
    if (timeMs + resultRetentionMs > nowMs) break;
    const entry = entryAt(partition, offset);
    const isKept = entry !== undefined || listedJobs(state, partition.key)(offset);
    yield isKept ? nothing : [noteTombstone(partition, "log", offset)];
  }
  for (const [offset, timeMs] of partition.progress.oldestFirst()) {
    if (timeMs + endingKeptMsWhenFull > nowMs) break;
    const isKept = entryAt(partition, offset) !== undefined || listedJobs(state, partition.key)(offset);
    yield isKept ? nothing : [noteTombstone(partition, "progress", offset)];
  }
}

function noteTombstone({ key }: LedgerPartition, kind: NoteKind, offset: number): LedgerRecord {
  return { kind, key: { ...key, offset }, value: null };
}

function* blocksIn({ blocks }: LedgerPartition, start: number, end: number): Iterable<LedgerBlock> {
  for (const index of blocks.keysFrom(ledgerBlockOf(start))) {
    if (index * ledgerBlockOffsets >= end) return;
    yield blocks.peek(index)!;
  }
}

function editBlock(
  { ledger }: ShardState,
  { partition, bytes, index }: LedgerBlock,
  change: (edit: LedgerEdit, entry: Entry) => unknown,
): LedgerRecord[] {
  const edit = new LedgerEdit(ledger, partition.key);
  for (const entry of readEntries(bytes, index)) change(edit, entry);
  return edit.records();
}
