// Replays append frames into the segments, skipping batches that a later frame truncated.
// Consecutive frames of one segment are written together.

import { batchSize, lastOffsetOf } from "@varve/record";
import type { RedoFilter } from "../journal/fold.ts";
import type { Frame } from "../journal/frame.ts";
import type { SegmentedLog } from "../segmented-log/segmented-log.ts";

const bufferBytes = 262_144;

export class RedoWriter {
  readonly #logs: ReadonlyMap<string, { readonly segments: SegmentedLog }>;
  readonly #redo: RedoFilter;
  readonly #buffer: Uint8Array = new Uint8Array(bufferBytes);
  #length = 0;
  /** The log and segment that the buffered batches belong to. */
  #segments: SegmentedLog | undefined;
  #segmentBase = -1;

  constructor(logs: ReadonlyMap<string, { readonly segments: SegmentedLog }>, redo: RedoFilter) {
    this.#logs = logs;
    this.#redo = redo;
  }

  /**
   * Replays one append frame, possibly by buffering it. The caller may reuse the frame's bytes once this returns,
   * or its promise resolves.
   */
  add(frame: Frame): void | Promise<void> {
    if (frame.kind !== "append") return;
    const segments = this.#logs.get(frame.key)?.segments;
    const limit = this.#redo.limit(frame.key, frame.lsn);
    if (segments === undefined || limit === undefined) return;
    const length = lengthBelow(frame.batches, limit);
    if (length === 0) return;
    const batches = frame.batches.subarray(0, length);
    const isSameSegment = segments === this.#segments && frame.segmentBase === this.#segmentBase;
    if (isSameSegment && this.#length + length <= bufferBytes) return this.#addToBuffer(batches);
    return this.#startRun(segments, frame.segmentBase, batches);
  }

  /** Writes the buffered batches. */
  async flush(): Promise<void> {
    if (this.#length === 0) return;
    await append(this.#segments!, this.#buffer.subarray(0, this.#length));
    this.#length = 0;
  }

  async #startRun(segments: SegmentedLog, segmentBase: number, batches: Uint8Array): Promise<void> {
    await this.flush();
    this.#segments = segments;
    this.#segmentBase = segmentBase;
    // Restore the original segment boundaries where possible; a truncation may have moved them.
    if (segmentBase > segments.activeBase && segmentBase === segments.logEnd) await segments.roll();
    if (batches.length > bufferBytes) await append(segments, batches);
    else this.#addToBuffer(batches);
  }

  #addToBuffer(batches: Uint8Array): void {
    this.#buffer.set(batches, this.#length);
    this.#length += batches.length;
  }
}

/** Appends a copy of the batches, because the log keeps the bytes that it is given. */
async function append(segments: SegmentedLog, batches: Uint8Array): Promise<void> {
  const check = () => segments.checkWritable(batches.length, true);
  for (let writable = check(); writable !== true; writable = check()) await writable;
  segments.appendStamped(batches.slice());
}

/** The total size of the leading batches that end at or below the offset `limit`. */
function lengthBelow(batches: Uint8Array, limit: number): number {
  if (limit === Number.POSITIVE_INFINITY) return batches.length;
  let at = 0;
  while (at < batches.length && lastOffsetOf(batches, at) < limit) at += batchSize(batches, at);
  return at;
}
