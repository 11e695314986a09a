// Turns pending rows into records, and their records' receipts into the entries of a marker.

import type { ProducerRecord, TypedTransaction } from "@varve/client";
import { onClientClock } from "./job-times.ts";
import { type RowReceipt, rowIdHeader, storedAt } from "./markers.ts";
import type { PendingRow } from "./relay-store.ts";
import type { Attributes } from "./tables.ts";

export interface Outgoing {
  readonly row: PendingRow;
  readonly record: ProducerRecord;
  readonly isJob: boolean;
  readonly hasSteps: boolean;
}

/** @param clockOffsetMs how far the relay's client's clock is ahead of the process's. */
export function outgoingOf(rows: readonly PendingRow[], clockOffsetMs: number): Outgoing[] {
  // Most rows of a batch have the same attributes.
  const parsed = new Map<string, ReturnType<typeof parse>>();
  return rows.map((row) => {
    const { id, time, attributes } = row;
    const [key, value] = [bytesOf(row.key), bytesOf(row.value)];
    if (!parsed.has(attributes)) parsed.set(attributes, parse(attributes, clockOffsetMs));
    const { headers, partition, jobOptions, isJob = false, hasSteps = false, isProcessTime } = parsed.get(attributes)!;
    const timestamp = time === null ? undefined : Number(time) + (isProcessTime ? clockOffsetMs : 0);
    return {
      row,
      isJob,
      hasSteps,
      record: { key, value, headers: [...headers, [rowIdHeader, id]], timestamp, partition, jobOptions },
    };
  });
}

function bytesOf(base64: string | null): Buffer | null {
  return base64 === null ? null : Buffer.from(base64, "base64");
}

function parse(text: string, clockOffsetMs: number) {
  const attributes = JSON.parse(text) as Attributes;
  // A row that forwards a consumed record has that record's row id among its headers.
  const own = attributes.headers.filter(([name]) => name !== rowIdHeader);
  const headers = own.map(([name, value]) => [name, bytesOf(value)] as const);
  return { ...attributes, headers, jobOptions: onClientClock(attributes, clockOffsetMs) };
}

export async function sendPart(tx: TypedTransaction, topic: string, part: readonly Outgoing[]): Promise<RowReceipt[]> {
  const receipts = await tx.send(
    topic,
    part.map(({ record }) => record),
  );
  return receipts.map(storedAt).map(({ partition, offset, leaderEpoch = null }, at) => {
    const { position, id } = part[at]!.row;
    return [position, id, partition, offset, leaderEpoch];
  });
}
