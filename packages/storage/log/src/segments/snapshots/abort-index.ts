// Finds the aborted transactions that overlap a range of offsets. The active segment's are in
// memory; a closed segment's are in the snapshot at its end, and are cached with the other indexes.

import { ClusterError, readInt64, writeInt64 } from "@varve/model";
import { segmentPath } from "../../layout/names.ts";
import type { ProducerSnapshot } from "../../producers/producer-snapshot.ts";
import { type AbortedRange, collectAborted } from "../../transactions/abort-list.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { rebuildSnapshot } from "./rebuild-snapshot.ts";
import { readSnapshot } from "./restore-producers.ts";

/**
 * The byte position of the entries in a segment's cached list of aborted transactions. Before them is the first
 * offset of the oldest transaction open at the segment's end.
 */
const entriesAt = 8;
const nothingAborted: readonly AbortedRange[] = [];

/**
 * Finds the aborted transactions that overlap [from, below). It returns a promise only for disk reads. The caller
 * must keep segments from being replaced, and discard the result if the log is truncated or loses segments
 * meanwhile (`state.generation` changes).
 * @throws {ClusterError} KAFKA_STORAGE_ERROR during a truncation. Otherwise as `rebuildSnapshot`.
 */
export function findAborted(
  state: LogState,
  from: number,
  below: number,
): readonly AbortedRange[] | Promise<readonly AbortedRange[]> {
  const found: AbortedRange[] = [];
  const missing = collectCached(state, from, below, from, found);
  return missing === undefined ? found : loadAndCollect(state, missing, below, from, found);
}

/** Finds the aborted transactions that overlap [from, below), or returns undefined if the disk must be read. */
export function findAbortedInMemory(state: LogState, from: number, below: number): readonly AbortedRange[] | undefined {
  if (from > state.producers.transactions.lastAbortOffset && !state.isRestoringProducers) return nothingAborted;
  const found: AbortedRange[] = [];
  return collectCached(state, from, below, from, found) === undefined ? found : undefined;
}

/** Forgets a segment's cached aborted transactions. Call it when the segment at `base` is truncated or replaced. */
export function dropCachedAborts({ context, directory }: LogState, base: number): void {
  context.indexes.delete(segmentPath(directory, base, "txnindex"));
}

async function loadAndCollect(
  state: LogState,
  first: SegmentView,
  below: number,
  from: number,
  found: AbortedRange[],
): Promise<readonly AbortedRange[]> {
  const { generation } = state;
  for (
    let segment: SegmentView | undefined = first;
    segment !== undefined;
    segment = collectCached(state, from, below, segment.end, found)
  ) {
    const list = listOf((await readSnapshot(state, segment.end)) ?? (await rebuildSnapshot(state, segment)), segment);
    if (state.generation !== generation) break;
    state.context.indexes.set(segmentPath(state.directory, segment.base, "txnindex"), list);
    if (collectClosed(list, segment, from, below, found)) break;
  }
  return found;
}

/**
 * Collects the cached aborted transactions of the segments at and after `offset`.
 * @returns the first segment that is needed but not cached.
 */
function collectCached(
  state: LogState,
  from: number,
  below: number,
  offset: number,
  found: AbortedRange[],
): SegmentView | undefined {
  if (state.isRestoringProducers)
    throw new ClusterError("KAFKA_STORAGE_ERROR", `${state.directory}: the log is being truncated`);
  const { transactions } = state.producers;
  if (offset > transactions.lastAbortOffset) return undefined;
  let segment = state.segmentOf(offset) ?? state.segments[0]!;
  for (; segment !== state.active; segment = state.segmentOf(segment.end)!) {
    if (segment.base > transactions.lastAbortOffset) return undefined;
    const list = state.context.indexes.get(segmentPath(state.directory, segment.base, "txnindex"));
    if (list === undefined) return segment;
    if (collectClosed(list, segment, from, below, found)) return undefined;
  }
  collectAborted(transactions.aborts.entries, Math.max(from, segment.base), below, found);
  return undefined;
}

/**
 * Collects a closed segment's aborted transactions that overlap [from, below).
 * @returns true if no later segment matters.
 */
function collectClosed(
  list: Uint8Array,
  segment: SegmentView,
  from: number,
  below: number,
  found: AbortedRange[],
): boolean {
  return (
    collectAborted(list.subarray(entriesAt), Math.max(from, segment.base), below, found) || readInt64(list, 0) >= below
  );
}

function listOf({ producers, ended }: ProducerSnapshot, segment: SegmentView): Uint8Array {
  let decidedBelow: number = segment.end;
  for (const { transactionStart } of producers)
    if (transactionStart >= 0) decidedBelow = Math.min(decidedBelow, transactionStart);
  const list = new Uint8Array(entriesAt + (ended?.aborts.length ?? 0));
  writeInt64(list, 0, decidedBelow);
  if (ended !== undefined) list.set(ended.aborts, entriesAt);
  return list;
}
