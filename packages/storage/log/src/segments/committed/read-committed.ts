// Reads batches together with the aborted transactions among them. The two must come from the same
// version of the log: compaction and retention remove aborted data and its index entries at once.

import type { Offset, ReadMemory } from "@varve/model";
import { isMapped, releaseAll } from "@varve/runtime";
import type { CommittedReadResult, ReadResult } from "../../log.ts";
import type { AbortedRange } from "../../transactions/abort-list.ts";
import { readFromMemory, readStored } from "../reading/read.ts";
import { findAborted, findAbortedInMemory } from "../snapshots/abort-index.ts";
import type { LogState } from "../state/state.ts";
import { withAborted } from "./aborted-batches.ts";

/** Reads whole batches, and reports which were aborted. Implements `PartitionLog.readCommitted`. */
export function readCommitted(
  state: LogState,
  from: Offset,
  bytesMax: number,
  below: Offset,
  memory: ReadMemory = "owned",
): CommittedReadResult | Promise<CommittedReadResult> {
  const read = readFromMemory(state, from, bytesMax, below, memory);
  if (read === undefined) return state.swapLock.read(() => readFromDisk(state, from, bytesMax, below, memory));
  if (read.kind !== "batches" || read.byteLength === 0) return read;
  const ranges = findAbortedInMemory(state, from, read.nextOffset);
  if (ranges !== undefined && canMatch(read, ranges)) return withAborted(read, ranges);
  releaseAll(read.chunks);
  return state.swapLock.read(() => readFromDisk(state, from, bytesMax, below, memory));
}

async function readFromDisk(
  state: LogState,
  from: Offset,
  bytesMax: number,
  below: Offset,
  memory: ReadMemory,
): Promise<CommittedReadResult> {
  for (let mayMap = memory === "mapped"; ; mayMap = false) {
    const { generation } = state;
    const cached = mayMap ? readFromMemory(state, from, bytesMax, below, memory) : undefined;
    const read = cached ?? (await readStored(state, from, bytesMax, below, memory));
    if (read.kind !== "batches" || read.byteLength === 0) return read;
    try {
      const ranges = await findAborted(state, from, read.nextOffset);
      if (state.generation === generation && canMatch(read, ranges)) return withAborted(read, ranges);
    } catch (error) {
      if (state.generation === generation) {
        releaseAll(read.chunks);
        throw error;
      }
    }
    releaseAll(read.chunks);
  }
}

/**
 * Whether a read's batches can be matched to aborted transactions. That reads every batch header, which must not
 * come from memory-mapped chunks.
 */
function canMatch({ chunks }: Extract<ReadResult, { kind: "batches" }>, ranges: readonly AbortedRange[]): boolean {
  return ranges.length === 0 || !chunks.some(isMapped);
}
