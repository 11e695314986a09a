// Makes new entries of the data directory durable. One fsync covers all entries made before it.

import type { Disk } from "@varve/runtime";

export class DirectoryEntries {
  readonly #disk: Disk;
  #added = 0;
  #synced = 0;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /**
   * Notes a new entry of the data directory. Call once the entry exists.
   * @returns its number, for `sync`.
   */
  added(): number {
    return ++this.#added;
  }

  /**
   * Makes an entry of the data directory durable, with an fsync unless an earlier one has covered it.
   * @throws {DiskError}
   */
  async sync(entry: number): Promise<void> {
    if (entry <= this.#synced) return;
    const covered = this.#added;
    await this.#disk.syncDirectory("");
    this.#synced = Math.max(this.#synced, covered);
  }
}
