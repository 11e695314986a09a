// Some clients (sarama) leave a batch's max timestamp unset and rely on the broker to compute it.
// Retention and seeks by time read only that header field.

import type { Compression, Failure, Steps } from "@varve/model";
import {
  baseTimestampOf,
  batchHeaderBytes,
  checkRecords,
  checkStoredBatch,
  maxTimestampOf,
  stampMaxTimestamp,
} from "@varve/record";

export function lacksMaxTimestamp(batch: Uint8Array): boolean {
  return batch.length >= batchHeaderBytes && maxTimestampOf(batch, 0) < baseTimestampOf(batch, 0);
}

/**
 * Sets a batch's max timestamp from its records, in place.
 * @returns why they cannot be read, if so.
 */
export function* fillMaxTimestamp(batch: Uint8Array, compression: Compression): Steps<Failure | undefined> {
  let maxTimestamp = -1;
  const failure =
    checkStoredBatch(batch, 0, compression) ??
    (yield* checkRecords(batch, compression, ({ timestamp }) => {
      maxTimestamp = Math.max(maxTimestamp, timestamp);
      return undefined;
    }));
  if (failure === undefined) stampMaxTimestamp(batch, 0, maxTimestamp, compression);
  return failure;
}
