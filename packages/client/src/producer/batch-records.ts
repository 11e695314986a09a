// Turns a sealed batch back into its records, for splitting it or placing them again.

import type { Compression } from "@varve/model";
import { type LogRecord, readRecords } from "@varve/record";
import type { PendingBatch, Settled } from "./pending-batch.ts";

export interface BatchRecord extends LogRecord {
  readonly settled: Settled | undefined;
  /** The caller named the partition. */
  readonly isPinned: boolean;
}

/** The records' fields are views of the batch's bytes. */
export function recordsOf(batch: PendingBatch, compression: Compression): BatchRecord[] {
  const callbacks = new Map(batch.waiters?.map(({ index, settled }) => [index, settled]));
  let toggles = 0;
  return Array.from(readRecords(batch.bytes!, 0, compression), ({ offset, timestamp, key, value, headers }, index) => {
    if (batch.pinToggles?.[toggles] === index) toggles += 1;
    return { offset, timestamp, key, value, headers, settled: callbacks.get(index), isPinned: toggles % 2 === 1 };
  });
}
