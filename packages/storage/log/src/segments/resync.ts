// Finds the next valid batch after a corrupt one, using its length field or the offset index.

import { DiskError, stepBudgetMs, turn } from "@varve/runtime";
import { unlessUnreadable } from "../io/partial-read.ts";
import { indexedAfter } from "./index-lookup.ts";
import { nextByLength, type ValidBatch, validBatchAt } from "./skip-corrupt.ts";
import type { LogState, SegmentView } from "./state.ts";

/** The last batches of a segment have no index entry after them, so only their lengths lead to an intact one. */
const skipsMax = 64;

/**
 * @param position of the corrupt batch, which should have started at `offset`.
 * @returns undefined if no valid batch was found in the rest of the segment.
 */
export async function findNextValid(
  state: LogState,
  segment: SegmentView,
  position: number,
  offset: number,
): Promise<ValidBatch | undefined> {
  const next = orNone(await unlessUnreadable(nextByLength(state, segment, position, offset, skipsMax)));
  const { clock } = state.context.ports;
  let yieldedMs = clock.monotonicMs();
  for (
    let indexed = await indexedAfter(state, segment, position);
    indexed !== undefined;
    indexed = await indexedAfter(state, segment, indexed.bytes)
  ) {
    // Distrust a length that points past the next indexed batch.
    if (next !== undefined && next.bytes <= indexed.bytes) return next;
    const valid = orNone(
      await unlessUnreadable(validBatchAt(state, segment, indexed.bytes, offset, indexed.lastOffset)),
    );
    if (valid !== undefined) return valid;
    if (clock.monotonicMs() - yieldedMs < stepBudgetMs) continue;
    await turn(clock);
    yieldedMs = clock.monotonicMs();
  }
  return next;
}

function orNone(found: ValidBatch | undefined | DiskError): ValidBatch | undefined {
  return found instanceof DiskError ? undefined : found;
}
