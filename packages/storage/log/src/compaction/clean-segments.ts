// The second half of a compaction pass: writes the compacted copy of adjacent segments. The copy starts
// only at the first change, so that a segment without any is not rewritten.

import { baseOffsetOf, lastOffsetOf, producerIdOf, recordCountOf } from "@varve/record";
import { type DiskFile, runInSteps } from "@varve/runtime";
import { createOrEmpty } from "../io/files.ts";
import type { ActiveSegment, ClosedSegment } from "../segments/state/segment.ts";
import type { LogState } from "../segments/state/state.ts";
import type { BatchCleaner, SupersededRecords } from "./batch-cleaner.ts";
import type { PassReader } from "./pass-reader.ts";
import { isWorthMerging } from "./plan.ts";
import { SegmentWriter } from "./segment-writer.ts";

export interface Cleaning {
  readonly state: LogState;
  readonly log: PassReader;
  readonly batches: BatchCleaner;
  readonly superseded: SupersededRecords;
  /** The disk space that the compacted copy of a segment must leave free. */
  readonly freeBytesMin: number;
}

/**
 * Writes the compacted copy of a group of adjacent segments to `path`, and syncs it.
 * @returns the copy. Undefined means that the first segment stays as it is, and that the others have not been
 * read.
 */
export async function cleanSegments(
  cleaning: Cleaning,
  group: readonly ClosedSegment[],
  path: string,
): Promise<ActiveSegment | undefined> {
  const { state, log, freeBytesMin } = cleaning;
  const first = group[0]!;
  const copy: { file?: DiskFile; writer?: SegmentWriter } = {};

  /** Creates the segment's compacted copy, and writes the unchanged batches below an offset to it. */
  async function start(below: number): Promise<void> {
    copy.file = await createOrEmpty(state.context.ports.disk, path);
    copy.writer = new SegmentWriter(state, first.base, copy.file, freeBytesMin);
    await log.scan([first], { from: first.base, below }, (batch) => write(batch, isGap(batch) ? undefined : batch));
  }

  function write(batch: Uint8Array, cleaned: Uint8Array | undefined): void | Promise<void> {
    if (copy.writer !== undefined) return cleaned === undefined ? copy.writer.remove(batch) : copy.writer.keep(cleaned);
    const isUnchanged = cleaned === undefined ? isGap(batch) : cleaned === batch || recordCountOf(batch, 0) === 0;
    return isUnchanged ? undefined : start(baseOffsetOf(batch, 0)).then(() => write(batch, cleaned));
  }

  try {
    if (isWorthMerging(group)) await start(first.base);
    for (const segment of group) {
      await forEachCleaned(cleaning, segment, write);
      if (copy.writer === undefined) return undefined;
    }
    return await copy.writer!.finish();
  } finally {
    await copy.file?.close();
  }
}

/**
 * Visits each batch of a segment together with its compacted form. Most batches need no promise, which would cost
 * more than cleaning a small one.
 */
function forEachCleaned(
  { state, log, batches, superseded }: Cleaning,
  segment: ClosedSegment,
  visit: (batch: Uint8Array, cleaned: Uint8Array | undefined) => void | Promise<void>,
): Promise<void> {
  const clean = (batch: Uint8Array, isAborted: boolean) => {
    const cleaned = runInSteps(state.context.ports.clock, batches.clean(batch, isAborted));
    return cleaned instanceof Promise ? cleaned.then((result) => visit(batch, result)) : visit(batch, cleaned);
  };
  return log.scan([segment], { from: segment.base, below: segment.end }, (batch, isAborted) => {
    // A gap can span billions of offsets.
    const loading = isGap(batch) ? undefined : superseded.prepare?.(baseOffsetOf(batch, 0), lastOffsetOf(batch, 0));
    return loading === undefined ? clean(batch, isAborted) : loading.then(() => clean(batch, isAborted));
  });
}

function isGap(batch: Uint8Array): boolean {
  return recordCountOf(batch, 0) === 0 && producerIdOf(batch, 0) < 0;
}
