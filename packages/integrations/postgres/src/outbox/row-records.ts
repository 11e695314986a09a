// Turns pending rows into records, and their records' receipts into the entries of a marker.

import type { ProducerRecord, TypedTransaction } from "@varve/client";
import { type RowReceipt, rowIdHeader, storedAt } from "./markers.ts";
import type { PendingRow } from "./relay-store.ts";
import type { Attributes } from "./tables.ts";

export interface Outgoing {
  readonly row: PendingRow;
  readonly record: ProducerRecord;
  readonly isJob: boolean;
}

export function outgoingOf(rows: readonly PendingRow[]): Outgoing[] {
  // Most rows of a batch have the same attributes.
  const parsed = new Map<string, ReturnType<typeof parse>>();
  return rows.map((row) => {
    const { id, key, value, time, attributes } = row;
    if (!parsed.has(attributes)) parsed.set(attributes, parse(attributes));
    const { headers, partition, jobOptions, isJob = false } = parsed.get(attributes)!;
    const timestamp = time === null ? undefined : Number(time);
    return {
      row,
      isJob,
      record: { key, value, headers: [...headers, [rowIdHeader, id]], timestamp, partition, jobOptions },
    };
  });
}

function parse(text: string) {
  const attributes = JSON.parse(text) as Attributes;
  // A row that forwards a consumed record has that record's row id among its headers.
  const own = attributes.headers.filter(([name]) => name !== rowIdHeader);
  const headers = own.map(([name, value]) => [name, value === null ? null : Buffer.from(value, "base64")] as const);
  return { ...attributes, headers };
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
