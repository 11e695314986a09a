// Encodes many records, yielding to the event loop between time slices.

import type { MetadataRecord } from "@varve/metadata";
import { RecordListWriter } from "@varve/metadata";
import type { Clock } from "@varve/runtime";
import { stepBudgetMs, turn } from "@varve/runtime";

const recordsPerClockCheck = 64;

/**
 * Encodes metadata records lazily into one or more parts. All but the last, which may be empty, have at least
 * `partBytesMin` bytes.
 */
export async function* partsInSteps(
  records: Iterable<MetadataRecord>,
  partBytesMin: number,
  clock: Clock,
): AsyncGenerator<Uint8Array> {
  const writer = new RecordListWriter();
  let stepEndMs = clock.monotonicMs() + stepBudgetMs;
  let count = 0;
  let isFirst = true;
  for (const record of records) {
    writer.add(record);
    if (writer.byteLength >= partBytesMin) {
      yield writer.take();
      isFirst = false;
    }
    count += 1;
    if (count % recordsPerClockCheck !== 0 || clock.monotonicMs() < stepEndMs) continue;
    await turn(clock);
    stepEndMs = clock.monotonicMs() + stepBudgetMs;
  }
  if (writer.byteLength > 0 || isFirst) yield writer.take();
}

/** Encodes metadata records into parts, and yields to the event loop between time slices. See `partsInSteps`. */
export async function encodeInSteps(
  records: Iterable<MetadataRecord>,
  partBytesMin: number,
  clock: Clock,
): Promise<readonly Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for await (const part of partsInSteps(records, partBytesMin, clock)) parts.push(part);
  return parts;
}
