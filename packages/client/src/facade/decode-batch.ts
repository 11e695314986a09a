// Visits the records of a batch together with their decoded keys and values.

import type { ConsumedBatch, RecordView } from "../log/consumer/consumed-batch.ts";
import type { DecodedRecord, DecodeNeeds } from "../log/schemas/record-decoder.ts";
import type { Varve } from "./varve.ts";

/**
 * Decodes each record of a batch with the schema registry, and calls `visit` with it. Records are
 * visited synchronously until one needs a schema that is not cached.
 * @throws the first decoding error, after the earlier records have been visited.
 */
export async function forEachDecoded(
  { admin, raw }: Varve,
  batch: ConsumedBatch,
  needs: DecodeNeeds,
  signal: AbortSignal | undefined,
  visit: (record: RecordView, decoded: DecodedRecord) => void,
): Promise<void> {
  const { decoder } = admin.schemas;
  const readMs = raw.ports.clock.monotonicMs();
  let waitsAt: number | undefined;
  batch.forEach((record) => {
    if (waitsAt !== undefined) return;
    const decoded = decoder.decode(record, needs, readMs, signal);
    if (decoded instanceof Promise) {
      // A view does not outlive its callback, so the loop below decodes the record again, and reports any error.
      decoded.catch(() => {});
      waitsAt = record.offset;
    } else visit(record, decoded);
  });
  if (waitsAt === undefined) return;
  for (const record of batch) {
    const { offset, timestamp, key, value } = record;
    if (offset < waitsAt) continue;
    const decoded = await decoder.decode(record, needs, readMs, signal);
    visit({ offset, timestamp, key, value, headers: () => record.headers }, decoded);
  }
}
