// Reads a batch's records as objects, for code that is not on a hot path.

import type { Compression } from "@varve/model";
import type { RecordContent } from "./encoded-record.ts";
import { RecordReader } from "./record-reader.ts";

export interface LogRecord extends RecordContent {
  readonly offset: number;
  /** The record's timestamp in Unix milliseconds, or -1 for none. */
  readonly timestamp: number;
}

/**
 * Yields a batch's records as objects. Use `RecordReader` on hot paths.
 * @throws {ClusterError} as `RecordReader`, after yielding the records before the corruption.
 */
export function* readRecords(
  bytes: Uint8Array,
  at: number,
  compression: Compression,
): Generator<LogRecord, void, undefined> {
  const reader = new RecordReader(compression);
  reader.open(bytes, at);
  while (reader.next()) {
    const { offset, timestamp, key, value } = reader;
    yield { offset, timestamp, key, value, headers: reader.headers() };
  }
}
