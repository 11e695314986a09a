// Lets a fetch for one key pass over the batches that the key index shows to lack it.

import type { FetchEntry } from "@varve/api";
import type { PartitionLog } from "@varve/log";
import type { Offset } from "@varve/model";

/** Records of a key that lie this close on average are cheaper to read in one go than one by one. */
const denseOffsets = 64;

/** Whether the offsets from `at` on, which ascend, lie close together. */
export function isDenseAt(offsets: readonly number[], at: number): boolean {
  return (offsets[at + 8] ?? Number.POSITIVE_INFINITY) - offsets[at]! < 8 * denseOffsets;
}

/**
 * Finds where a fetch should read: at the key's next record, or else at the last record, which moves the reader to
 * the end. Where the index cannot tell, the fetch reads everything.
 * @returns with `isDense`, the fetch reads as much as usual, and otherwise one batch.
 */
export async function skipToKey(
  { keys, logStart }: PartitionLog,
  { keyHash, from }: FetchEntry,
  end: Offset,
): Promise<{ readonly from: Offset; readonly isDense: boolean }> {
  const found = from >= logStart && from < end ? await keys?.find(keyHash!, from, end) : undefined;
  if (found?.kind !== "offsets") return { from, isDense: true };
  return { from: (found.offsets[0] ?? end - 1) as Offset, isDense: isDenseAt(found.offsets, 0) };
}
