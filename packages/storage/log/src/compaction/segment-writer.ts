// Writes the compacted or repaired copy of segments and builds its indexes in memory. Runs of removed
// batches become gap batches, so batch offsets stay contiguous.

import { CorruptionError, type Offset } from "@varve/model";
import { baseOffsetOf, buildGapBatch, type Gap, lastOffsetOf, leaderEpochOf, maxTimestampOf } from "@varve/record";
import { DiskError, type DiskFile } from "@varve/runtime";
import { syncTemporary, unsyncedTemporaryBytesMax } from "../io/files.ts";
import { relativeOffsetMax } from "../layout/sparse-index.ts";
import { type ScanPosition, scanBatches } from "../segments/scanning/scan.ts";
import { ActiveSegment, bytesSinceIndexEntryMax } from "../segments/state/segment.ts";
import type { LogState } from "../segments/state/state.ts";

const flushBytes = 262_144;

export class SegmentWriter {
  readonly #state: LogState;
  readonly #file: DiskFile;
  readonly #freeBytesMin: number;
  readonly #segment: ActiveSegment;
  /**
   * The byte ranges of the new segment file that hold consecutive valid batches. Between them lie corrupt bytes
   * that a repair copied unchanged.
   */
  readonly #runs: { readonly from: ScanPosition; endBytes: number }[] = [];
  #buffer = new Uint8Array(0);
  #bufferedBytes = 0;
  #syncedBytes = 0;
  #gap: Gap | undefined;

  /**
   * Starts writing a segment's copy.
   * @param file must be empty.
   * @param freeBytesMin the disk space that the copy must leave free.
   */
  constructor(state: LogState, base: Offset, file: DiskFile, freeBytesMin: number) {
    this.#state = state;
    this.#file = file;
    this.#freeBytesMin = freeBytesMin;
    this.#segment = new ActiveSegment(state.directory, base, 0);
  }

  /**
   * Adds `batch` to the segment's copy.
   * @returns a promise to await before the next call, if it writes to disk.
   */
  keep(batch: Uint8Array): Promise<void> | undefined {
    this.#endGap();
    this.#add(batch);
    return this.#bufferedBytes >= flushBytes ? this.#flush() : undefined;
  }

  /** Copies bytes that hold no valid batch, and indexes the next batch so that reads can find it. */
  keepCorrupt(bytes: Uint8Array): Promise<void> {
    this.#endGap();
    this.#append(bytes);
    this.#segment.bytes += bytes.length;
    this.#segment.bytesSinceIndexEntry = bytesSinceIndexEntryMax;
    return this.#flush();
  }

  /**
   * Leaves `batch` out of the segment's compacted copy, and covers its offsets with a batch that has no records (a
   * gap batch).
   */
  remove(batch: Uint8Array): void {
    const leaderEpoch = leaderEpochOf(batch, 0);
    const lastOffset = lastOffsetOf(batch, 0);
    if (this.#gap?.leaderEpoch !== leaderEpoch || lastOffset - this.#gap.baseOffset > relativeOffsetMax) this.#endGap();
    const maxTimestamp = Math.max(this.#gap?.maxTimestamp ?? -1, maxTimestampOf(batch, 0));
    this.#gap = { baseOffset: this.#gap?.baseOffset ?? baseOffsetOf(batch, 0), lastOffset, leaderEpoch, maxTimestamp };
  }

  /**
   * Completes the segment's copy, and resolves when it is durable and has been read back.
   * @throws {CorruptionError} if a batch does not read back; {DiskError}.
   */
  async finish(): Promise<ActiveSegment> {
    this.#endGap();
    await this.#flush();
    await this.#sync();
    await this.#verify();
    this.#segment.indexMaxTimestamp();
    return this.#segment;
  }

  async #verify(): Promise<void> {
    const { context } = this.#state;
    const { path } = this.#file;
    try {
      for (const { from, endBytes } of this.#runs) {
        const done = await scanBatches(context, path, from, endBytes, () => "continue");
        if (done.kind !== "end") throw done.readError ?? new CorruptionError(path, done.bytes, done.problem);
      }
    } finally {
      // Close the read handle, since the next copy of this segment has the same path.
      await context.files.forget(path);
    }
  }

  #endGap(): void {
    if (this.#gap !== undefined) this.#add(buildGapBatch(this.#gap, this.#state.context.ports.compression));
    this.#gap = undefined;
  }

  #add(batch: Uint8Array): void {
    const { bytes } = this.#segment;
    const run = this.#runs.at(-1);
    if (run?.endBytes === bytes) run.endBytes += batch.length;
    else this.#runs.push({ from: { bytes, offset: baseOffsetOf(batch, 0) }, endBytes: bytes + batch.length });
    this.#append(batch);
    this.#segment.note(batch, 0, batch.length, this.#state.config["index.interval.bytes"]);
  }

  #append(bytes: Uint8Array): void {
    const end = this.#bufferedBytes + bytes.length;
    if (end > this.#buffer.length) {
      const grown = new Uint8Array(Math.max(end, 2 * this.#buffer.length));
      grown.set(this.#buffer);
      this.#buffer = grown;
    }
    this.#buffer.set(bytes, this.#bufferedBytes);
    this.#bufferedBytes = end;
  }

  async #flush(): Promise<void> {
    if (this.#bufferedBytes === 0) return;
    const { freeBytes } = await this.#state.context.ports.disk.space();
    if (freeBytes - this.#bufferedBytes < this.#freeBytesMin) {
      throw new DiskError(
        "no-space",
        this.#file.path,
        `${freeBytes} bytes are free, too few for a copy of the segment`,
      );
    }
    await this.#file.write(this.#buffer.subarray(0, this.#bufferedBytes), this.#segment.bytes - this.#bufferedBytes);
    this.#bufferedBytes = 0;
    if (this.#segment.bytes - this.#syncedBytes >= unsyncedTemporaryBytesMax) await this.#sync();
  }

  async #sync(): Promise<void> {
    await syncTemporary(this.#file);
    this.#syncedBytes = this.#segment.bytes;
  }
}
