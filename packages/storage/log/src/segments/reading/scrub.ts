// Verifies a log in steps, to find corruption before a consumer does. The caller sets the pace.

import type { Offset } from "@varve/model";
import type { LogState } from "../state/state.ts";
import { readFromDisk } from "./read.ts";

export interface ScrubStep {
  readonly readBytes: number;
  /**
   * The number of corrupt ranges that this step of the background check for corruption hit, whether new or already
   * known.
   */
  readonly corruptRanges: number;
  /** Whether this step of the background check for corruption reached the log end, so that the next one starts over. */
  readonly reachedEnd: boolean;
}

/** Checks about `bytesMax` more bytes of a log for corruption. Implements `SegmentedLog.scrubStep`. */
export async function scrubStep(state: LogState, bytesMax: number): Promise<ScrubStep> {
  const from = Math.max(state.scrubFrom, state.logStart) as Offset;
  const { end } = state.active;
  if (from >= end) {
    state.scrubFrom = state.logStart;
    return { readBytes: 0, corruptRanges: 0, reachedEnd: true };
  }
  const { generation } = state;
  const result = await readFromDisk(state, from, bytesMax, end);
  if (state.generation !== generation || result.kind === "out-of-range")
    return { readBytes: 0, corruptRanges: 0, reachedEnd: false };
  const next = result.kind === "damaged" ? result.resumeAt : result.nextOffset;
  const reachedEnd = next >= end;
  state.scrubFrom = reachedEnd ? state.logStart : next;
  return {
    readBytes: result.kind === "damaged" ? 0 : result.byteLength,
    corruptRanges: result.kind === "damaged" ? 1 : 0,
    reachedEnd,
  };
}
