// Reads a replica's segment files (docs/formats/segment.md) without affecting the simulation.

import { batchHeaderBytes, readBatchHeader } from "@varve/record";
import type { SimDisk } from "@varve/sim";

/** Identifies a batch. The CRC does not cover its base offset or leader epoch. */
export interface StoredBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly leaderEpoch: number;
  readonly crc: number;
  readonly sizeBytes: number;
}

/** The last batch that a seek to `offset` passed. The next one may be deferred, and so not in the file yet. */
interface Shortcut {
  readonly offset: number;
  readonly segment: string;
  readonly position: number;
  readonly header: Buffer;
}

const shortcutsMax = 64;

/** A cursor over the batches in a partition directory. */
export class StoredBatches {
  readonly #disk: SimDisk;
  readonly #directory: string;
  readonly #header = new Uint8Array(batchHeaderBytes);
  /** Name of the segment file that is being read; "" before the first. */
  #segment = "";
  #position = 0;
  /** Where recent seeks ended. Without them, every seek would read its segment from the start. */
  readonly #shortcuts: Shortcut[] = [];

  /** @param directory a directory at the disk's root. */
  constructor(disk: SimDisk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  /** A number that changes whenever a file may have. */
  get version(): number {
    return this.#disk.sequence;
  }

  /** Moves to the batch that holds `offset`. Needed after compaction, which replaces files. */
  seek(offset: number): void {
    const names = this.#findDirectory()?.names() ?? [];
    this.#segment = names.findLast((name) => name.endsWith(".log") && Number.parseInt(name, 10) <= offset) ?? "";
    const known = this.#shortcuts.findLast((one) => one.segment === this.#segment && one.offset <= offset);
    // A compaction or a truncation may have moved the batch.
    const isValid = known !== undefined && this.#readHeader(known.position) && known.header.equals(this.#header);
    this.#position = isValid ? known.position : 0;
    let last: StoredBatch | undefined;
    for (let batch = this.next(offset); batch !== undefined; batch = this.next(offset)) last = batch;
    const position = this.#position - (last?.sizeBytes ?? 0);
    if (this.#position === 0 || last === undefined || (isValid && position === known.position)) return;
    this.#readHeader(position);
    const shortcut = { offset, segment: this.#segment, position, header: Buffer.from(this.#header) };
    if (this.#shortcuts.push(shortcut) > shortcutsMax) this.#shortcuts.shift();
  }

  /** Returns the next batch if there is one and it ends below `end`. */
  next(end: number): StoredBatch | undefined {
    for (;;) {
      const batch = this.#read();
      if (batch !== undefined) {
        if (batch.lastOffset >= end) return undefined;
        this.#position += batch.sizeBytes;
        return batch;
      }
      if (!this.#enterNextSegment()) return undefined;
    }
  }

  /** The bytes of the batch that `next` last returned. */
  bytesOf({ sizeBytes }: StoredBatch): Uint8Array {
    const bytes = new Uint8Array(sizeBytes);
    this.#disk.file(`${this.#directory}/${this.#segment}`).read(bytes, this.#position - sizeBytes);
    return bytes;
  }

  /** Where the batch that `next` last returned is stored. */
  placeOf({ sizeBytes }: StoredBatch): { readonly path: string; readonly position: number } {
    return { path: `${this.#directory}/${this.#segment}`, position: this.#position - sizeBytes };
  }

  #read(): StoredBatch | undefined {
    return this.#readHeader(this.#position) ? readBatchHeader(this.#header) : undefined;
  }

  /** Fills `#header`. @returns false if the segment has no whole header at `position`. */
  #readHeader(position: number): boolean {
    if (this.#segment === "") return false;
    const file = this.#findDirectory()?.get(this.#segment);
    return file !== undefined && "read" in file && file.read(this.#header, position) === batchHeaderBytes;
  }

  /** If retention has deleted the current segment, continues with the oldest remaining one. */
  #enterNextSegment(): boolean {
    const names = this.#findDirectory()?.names() ?? [];
    const next = names.find((name) => name.endsWith(".log") && name > this.#segment);
    if (next === undefined) return false;
    this.#segment = next;
    this.#position = 0;
    return true;
  }

  /** The invariants call this after most events, so it neither parses a path nor throws. */
  #findDirectory(): SimDisk["root"] | undefined {
    const entry = this.#disk.root.get(this.#directory);
    return entry !== undefined && "names" in entry ? entry : undefined;
  }
}
