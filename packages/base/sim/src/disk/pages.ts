// The simulated page cache of one process. A mapping holds its bytes only from `loadMapped` until its last
// release. A change to bytes that were ever mapped is counted, since a real socket could still refer to them.

import { invariant } from "@varve/model";
import { type CachedPages, lease, markMapped } from "@varve/runtime";
import type { FileContent } from "./content.ts";
import type { SimDisk } from "./sim-disk.ts";

const poisonByte = 0xdf;
/**
 * The size below which encoders copy a buffer. A real disk never maps so little, so a simulated mapping of that
 * size is filled with its bytes at once.
 */
const copiedBytesMax = 4_096;

export class SimPages {
  readonly #disk: SimDisk;
  /** For each file, the end of the highest byte range that has been memory-mapped. */
  readonly #mappedEnds = new WeakMap<FileContent, number>();

  constructor(disk: SimDisk) {
    this.#disk = disk;
  }

  of(content: FileContent): CachedPages {
    return {
      // Simulated batches are small.
      mappedBytesMin: 1,
      modifiedMs: () => content.modifiedMs,
      // Corruption happens on the disk, so a process sees it only in pages that are not cached.
      has: (position, length) => !content.isCorrupted && position + length <= content.size && !this.#disk.evicts(),
      map: (position, length) => this.#map(content, position, length),
    };
  }

  /**
   * Checks a write at `position`, or a truncation to it, against the file's memory-mapped ranges. Call it before
   * the change.
   */
  beforeChange(content: FileContent, position: number): void {
    if (position < (this.#mappedEnds.get(content) ?? 0)) this.#disk.count("disk.mapped-bytes-changed");
  }

  #map(content: FileContent, position: number, length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    const view = length < copiedBytesMax ? bytes : new Uint8Array(length).fill(poisonByte);
    invariant(content.read(bytes, position) === length, "a mapping reaches past the end of its file");
    this.#mappedEnds.set(content, Math.max(position + length, this.#mappedEnds.get(content) ?? 0));
    this.#disk.count("disk.mapped");
    markMapped(view.buffer, () => {
      view.set(bytes);
      return true;
    });
    lease(view.buffer, () => view.set(bytes.fill(poisonByte)));
    return view;
  }
}
