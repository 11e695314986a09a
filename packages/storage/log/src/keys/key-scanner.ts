// Turns a log's batches, in offset order, into buffers of index entries.

import type { Compression, Steps } from "@varve/model";
import { attributesOf, batchSize, isControl, keyHashOf, lastOffsetOf, RecordReader } from "@varve/record";
import { EntryBuffer } from "./entry-buffer.ts";

/** The decompressed bytes after which a scan yields. */
const stepBytes = 1_048_576;
const verified = { verify: false };

export class KeyScanner {
  /** The buffers that take no more entries, oldest first. The owner removes them. */
  readonly closed: EntryBuffer[] = [];
  /** The buffer that ends where the scan has got to. */
  open: EntryBuffer;
  /** The offset at which the scan ends. */
  readonly until: number;
  readonly #compression: Compression;
  readonly #onKey: ((hash: number) => void) | undefined;

  constructor(from: number, until: number, compression: Compression, onKey?: (hash: number) => void) {
    this.until = until;
    this.open = new EntryBuffer(from);
    this.#compression = compression;
    this.#onKey = onKey;
  }

  get end(): number {
    return this.open.until;
  }

  /** Closes the open buffer, and goes on at `from`. Any offsets before that are left out of the index. */
  restartAt(from: number = this.end): void {
    if (this.open.until > this.open.from) this.closed.push(this.open);
    this.open = new EntryBuffer(from);
  }

  /**
   * Indexes the records from `end` on. The caller may abandon the steps, and pass the same batches again.
   * @param batches verified, with no record between `end` and their start.
   * @throws {ClusterError} at a record that cannot be decoded.
   */
  *scan(batches: Uint8Array): Steps<void> {
    const reader = new RecordReader(this.#compression);
    let bytes = 0;
    try {
      for (let at = 0; at < batches.length; at += batchSize(batches, at)) {
        if (bytes >= stepBytes) {
          yield;
          bytes = 0;
        }
        const end = Math.min(this.until, lastOffsetOf(batches, at) + 1);
        if (end <= this.end) continue;
        // Records without a key fill a buffer too, or a restart would read all of them again.
        if (this.open.isFullAt(this.end)) this.restartAt();
        if (!isControl(attributesOf(batches, at))) {
          reader.open(batches, at, verified);
          while (!this.#scanWindow(reader)) {
            yield;
            reader.nextWindow();
          }
          bytes += reader.decompressedBytes;
        }
        this.open.until = end;
        this.open.logBytes += batchSize(batches, at);
      }
    } finally {
      reader.close();
    }
  }

  /** Indexes the records that need no further decompression. @returns whether the batch has no more. */
  #scanWindow(reader: RecordReader): boolean {
    while (!reader.needsWindow) {
      if (!reader.next() || reader.offset >= this.until) return true;
      const { offset } = reader;
      if (!reader.hasKey || offset < this.open.until) continue;
      if (this.open.isFullAt(offset)) {
        this.open.until = offset;
        this.restartAt();
      }
      const hash = keyHashOf(reader.window, reader.keyAt, reader.keyAt + reader.keyLength);
      // Before `end` passes the record, since a follower goes on from there.
      this.#onKey?.(hash);
      this.open.add(hash, offset);
    }
    return false;
  }
}
