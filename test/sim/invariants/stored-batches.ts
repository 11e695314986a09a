// Reads a replica's segment files (docs/formats/segment.md) without affecting the simulation.

import { batchHeaderBytes, readBatchHeader } from "@varve/record";
import { DiskError } from "@varve/runtime";
import type { SimDisk } from "@varve/sim";

/** Identifies a batch. The CRC does not cover its base offset or leader epoch. */
export interface StoredBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly leaderEpoch: number;
  readonly crc: number;
  readonly sizeBytes: number;
}

/** A cursor over the batches in a partition directory. */
export class StoredBatches {
  readonly #disk: SimDisk;
  readonly #directory: string;
  readonly #header = new Uint8Array(batchHeaderBytes);
  /** Name of the segment file that is being read; "" before the first. */
  #segment = "";
  #position = 0;

  constructor(disk: SimDisk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  /** Moves to the batch that holds `offset`. Needed after compaction, which replaces files. */
  seek(offset: number): void {
    const names = this.#ifExists(() => this.#disk.directory(this.#directory).names()) ?? [];
    this.#segment = names.findLast((name) => name.endsWith(".log") && Number.parseInt(name, 10) <= offset) ?? "";
    this.#position = 0;
    while (this.next(offset) !== undefined);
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
    if (this.#segment === "") return undefined;
    const file = this.#ifExists(() => this.#disk.file(`${this.#directory}/${this.#segment}`));
    if (file === undefined || file.read(this.#header, this.#position) < batchHeaderBytes) return undefined;
    return readBatchHeader(this.#header);
  }

  /** If retention has deleted the current segment, continues with the oldest remaining one. */
  #enterNextSegment(): boolean {
    const names = this.#ifExists(() => this.#disk.directory(this.#directory).names()) ?? [];
    const next = names.find((name) => name.endsWith(".log") && name > this.#segment);
    if (next === undefined) return false;
    this.#segment = next;
    this.#position = 0;
    return true;
  }

  #ifExists<Found>(read: () => Found): Found | undefined {
    try {
      return read();
    } catch (error) {
      if (error instanceof DiskError && error.kind === "not-found") return undefined;
      throw error;
    }
  }
}
