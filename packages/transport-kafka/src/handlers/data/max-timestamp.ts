// Some clients (sarama) leave a batch's max timestamp unset and rely on the broker to compute it.
// Retention and seeks by time read only that header field.

import { type Compression, type Failure, failureOf } from "@varve/model";
import { baseTimestampOf, batchHeaderBytes, maxTimestampOf, RecordReader, stampMaxTimestamp } from "@varve/record";

export function lacksMaxTimestamp(batch: Uint8Array): boolean {
  return batch.length >= batchHeaderBytes && maxTimestampOf(batch, 0) < baseTimestampOf(batch, 0);
}

/** Updates the batch in place. @returns why its records cannot be read. */
export function fillMaxTimestamp(batch: Uint8Array, compression: Compression): Failure | undefined {
  try {
    const reader = new RecordReader(compression);
    reader.open(batch);
    let maxTimestamp = -1;
    while (reader.next()) maxTimestamp = Math.max(maxTimestamp, reader.timestamp);
    stampMaxTimestamp(batch, 0, maxTimestamp, compression);
    return undefined;
  } catch (error) {
    return failureOf(error);
  }
}
