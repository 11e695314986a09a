// The batches of one replica as its segment files hold them at this moment, read past the broker: neither it nor its disk notices. Format:
// docs/formats/segment.md.

import { batchHeaderBytes, readBatchHeader } from "@varve/record";
import { DiskError } from "@varve/runtime";
import type { SimDisk } from "@varve/sim";

/** What makes a batch this one: the checksum covers everything but its offsets and epoch. */
export interface StoredBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly leaderEpoch: number;
  readonly crc: number;
  readonly sizeBytes: number;
}

/** Reads on where it stopped. */
export class StoredBatches {
  readonly #disk: SimDisk;
  readonly #folder: string;
  readonly #header = new Uint8Array(batchHeaderBytes);
  /** Name of the segment file that is being read; "" before the first. */
  #segment = "";
  #position = 0;

  /** @param folder of the partition. */
  constructor(disk: SimDisk, folder: string) {
    this.#disk = disk;
    this.#folder = folder;
  }

  /** Moves to the batch that holds `offset`. Needed after compaction, which replaces files. */
  seek(offset: number): void {
    const names = this.#look(() => this.#disk.directory(this.#folder).names()) ?? [];
    this.#segment = names.findLast((name) => name.endsWith(".log") && Number.parseInt(name, 10) <= offset) ?? "";
    this.#position = 0;
    while (this.next(offset) !== undefined);
  }

  /** The next batch, when it ends below `end`; undefined while there is none. */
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

  /** Every byte of the batch that `next` gave last. */
  bytesOf({ sizeBytes }: StoredBatch): Uint8Array {
    const bytes = new Uint8Array(sizeBytes);
    this.#disk.file(`${this.#folder}/${this.#segment}`).read(bytes, this.#position - sizeBytes);
    return bytes;
  }

  #read(): StoredBatch | undefined {
    if (this.#segment === "") return undefined;
    const file = this.#look(() => this.#disk.file(`${this.#folder}/${this.#segment}`));
    if (file === undefined || file.read(this.#header, this.#position) < batchHeaderBytes) return undefined;
    return readBatchHeader(this.#header);
  }

  /** Old segments go from the front while they are read; then the oldest that is left is next. */
  #enterNextSegment(): boolean {
    const names = this.#look(() => this.#disk.directory(this.#folder).names()) ?? [];
    const next = names.find((name) => name.endsWith(".log") && name > this.#segment);
    if (next === undefined) return false;
    this.#segment = next;
    this.#position = 0;
    return true;
  }

  #look<Found>(look: () => Found): Found | undefined {
    try {
      return look();
    } catch (error) {
      if (error instanceof DiskError && error.kind === "not-found") return undefined;
      throw error;
    }
  }
}
