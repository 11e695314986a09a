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
   * Notes that a new log directory was created in the data directory, which needs an fsync to keep it.
   * @returns the entry's serial number, to pass to `sync`.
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
