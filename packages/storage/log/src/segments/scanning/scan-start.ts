// Picks where to start a segment scan: at a verified index entry, or else at the first batch.

import type { Offset } from "@varve/model";
import { DiskError } from "@varve/runtime";
import { unlessUnreadable } from "../../io/partial-read.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { indexedAtOrBelow } from "./index-lookup.ts";
import { validBatchAt } from "./skip-corrupt.ts";

export interface BatchPosition {
  readonly bytes: number;
  readonly offset: Offset;
}

/** Finds where to start scanning for `offset`: the nearest indexed batch that starts at or below it. */
export async function findScanStart(state: LogState, segment: SegmentView, offset: number): Promise<BatchPosition> {
  const indexed = await indexedAtOrBelow(state, segment, offset);
  const batch =
    indexed === undefined
      ? undefined
      : await unlessUnreadable(validBatchAt(state, segment, indexed.bytes, segment.base, indexed.lastOffset));
  return batch === undefined || batch instanceof DiskError
    ? { bytes: 0, offset: segment.base }
    : { bytes: batch.bytes, offset: batch.baseOffset as Offset };
}
