// Turns a sealed batch back into its records, for splitting it or placing them again.

import type { Compression } from "@varve/model";
import { type LogRecord, readRecords } from "@varve/record";
import type { Settled } from "../../base/errors/errors.ts";
import type { PendingBatch } from "./pending-batch.ts";

interface BatchRecord extends LogRecord {
  readonly settled: Settled | undefined;
  readonly ticket: number;
}

/**
 * Records that must stay in one batch when a batch is split: a single record, or all jobs of one tree of parent
 * and child jobs.
 */
export type Unit = readonly BatchRecord[];

/**
 * Decodes an encoded batch back into its records, grouping those that must stay in one batch. Their fields are
 * views of the batch's bytes.
 */
export function unitsOf(batch: PendingBatch, compression: Compression): Unit[] {
  const units: BatchRecord[][] = [];
  for (const [index, record] of recordsOf(batch, compression).entries()) {
    if (batch.joinedIndexes?.has(index)) units.at(-1)!.push(record);
    else units.push([record]);
  }
  return units;
}

function recordsOf(batch: PendingBatch, compression: Compression): BatchRecord[] {
  const callbacks = new Map(batch.waiters?.map(({ index, settled }) => [index, settled]));
  return Array.from(readRecords(batch.bytes!, 0, compression), ({ offset, timestamp, key, value, headers }, index) => {
    return { offset, timestamp, key, value, headers, settled: callbacks.get(index), ticket: batch.tickets[index]! };
  });
}
