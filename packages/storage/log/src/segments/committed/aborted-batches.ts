// Matches batches against aborted ranges.

import {
  attributesOf,
  baseOffsetOf,
  batchSize,
  isControl,
  isTransactional,
  producerIdOf,
  recordCountOf,
} from "@varve/record";
import type { CommittedReadResult, ReadResult } from "../../log.ts";
import type { AbortedRange } from "../../transactions/abort-list.ts";

export class AbortedBatches {
  /** The aborted transactions by producer id, newest first. */
  readonly #ranges: Map<number, AbortedRange[]>;

  /**
   * Prepares to match batches to aborted transactions.
   * @param ranges in marker order.
   */
  constructor(ranges: readonly AbortedRange[]) {
    this.#ranges = Map.groupBy(ranges.toReversed(), ({ producerId }) => producerId);
  }

  /** The aborted transaction that holds the data batch at `at`, if any. Pass batches in offset order. */
  rangeOf(bytes: Uint8Array, at: number): AbortedRange | undefined {
    const attributes = attributesOf(bytes, at);
    if (!isTransactional(attributes) || isControl(attributes)) return undefined;
    const ranges = this.#ranges.get(producerIdOf(bytes, at));
    if (ranges === undefined) return undefined;
    const offset = baseOffsetOf(bytes, at);
    while (ranges.length > 0 && ranges.at(-1)!.markerOffset < offset) ranges.pop();
    const range = ranges.at(-1);
    return range !== undefined && range.firstOffset <= offset ? range : undefined;
  }
}

/**
 * Adds to a read's result the aborted transactions that have records in it. Other aborted transactions are left
 * out: compaction may have removed their markers, and a reader that waited for one would drop the producer's later
 * commits.
 */
export function withAborted(
  read: Extract<ReadResult, { kind: "batches" }>,
  ranges: readonly AbortedRange[],
): CommittedReadResult {
  if (ranges.length === 0) return read;
  const batches = new AbortedBatches(ranges);
  const aborted = new Set<AbortedRange>();
  for (const chunk of read.chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      const range = batches.rangeOf(chunk, at);
      if (range !== undefined && recordCountOf(chunk, at) > 0) aborted.add(range);
    }
  }
  return aborted.size === 0
    ? read
    : { ...read, aborted: [...aborted].sort((one, other) => one.firstOffset - other.firstOffset) };
}
