// Matches batches against aborted ranges.

import { attributesOf, baseOffsetOf, isControl, isTransactional, producerIdOf } from "@varve/record";
import type { AbortedRange } from "./abort-list.ts";

export class AbortedBatches {
  /** By producer id, newest first. */
  readonly #ranges: Map<number, AbortedRange[]>;

  /** @param ranges in marker order. */
  constructor(ranges: readonly AbortedRange[]) {
    this.#ranges = Map.groupBy(ranges.toReversed(), ({ producerId }) => producerId);
  }

  /** The range that holds the data batch at `at`, if any. Takes batches in offset order. */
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
