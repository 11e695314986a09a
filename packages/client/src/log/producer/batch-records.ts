// Turns a sealed batch back into its records, for splitting it or placing them again.

import type { Compression } from "@varve/model";
import { type LogRecord, readRecords } from "@varve/record";
import type { Settled } from "../../base/records/receipt.ts";
import type { PendingBatch } from "./pending-batch.ts";

interface BatchRecord extends LogRecord {
  readonly settled: Settled | undefined;
  readonly ticket: number;
}

/**
 * Packs a record's send order within its topic, and whether the caller chose its partition, into
 * one number for repartitioning. Tickets sort in send order.
 */
export function ticketOf(position: number, namesPartition: boolean): number {
  return 2 * position + (namesPartition ? 1 : 0);
}

export function namesPartition(ticket: number): boolean {
  return ticket % 2 === 1;
}

/** Records that must share a batch: a single record, or the jobs of one flow. */
export type Unit = readonly BatchRecord[];

/** A sealed batch's records, with inseparable ones grouped together. Their fields are views of the batch's bytes. */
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
