// Searches a batch that is about to be appended for a job that a queue cannot take.

import { type Compression, failureOf } from "@varve/model";
import { RecordReader } from "@varve/record";
import { jobHeadersMax } from "../limits.ts";

/**
 * Whether `matches` is true for a record of the batch. It skips the records that cannot be read or have too many
 * headers, since a queue dead-letters those and they never wait.
 */
export function someRecord(
  compression: Compression,
  batch: Uint8Array,
  matches: (reader: RecordReader) => boolean,
): boolean {
  const reader = new RecordReader(compression);
  try {
    for (reader.open(batch, 0, { verify: false }); reader.next();)
      if (reader.headerCount <= jobHeadersMax && matches(reader)) return true;
  } catch (error) {
    failureOf(error);
  } finally {
    reader.close();
  }
  return false;
}
