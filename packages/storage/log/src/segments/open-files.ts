// An LRU pool of read handles, shared by all logs. write-files.ts pools the write handles.

import { type CachedPages, type Disk, DiskError, type DiskFile } from "@varve/runtime";
import type { VerifiedRanges } from "./verified-ranges.ts";

interface Entry {
  readonly path: string;
  readonly opening: Promise<DiskFile>;
  users: number;
  /** Removed from the pool; its last user closes it. */
  isForgotten: boolean;
}

export class OpenFiles {
  /** Undefined on the portable data path. */
  readonly verified: VerifiedRanges | undefined;
  readonly #disk: Disk;
  readonly #filesMax: number;
  /** Least recently used first. */
  readonly #entries = new Map<string, Entry>();
  readonly #closing = new Set<Promise<void>>();

  /** @param filesMax at least 1; exceeded only while more files are being read concurrently. */
  constructor(disk: Disk, filesMax: number, verified?: VerifiedRanges) {
    this.verified = verified;
    this.#disk = disk;
    this.#filesMax = filesMax;
  }

  get count(): number {
    return this.#entries.size;
  }

  /**
   * See `DiskFile.read`.
   * @throws {DiskError} with a missing file reported as unreadable.
   */
  async read(path: string, into: Uint8Array, position: number): Promise<number> {
    const entry = this.#acquire(path);
    try {
      const file = await entry.opening;
      if (file.pages !== undefined) this.verified?.beforeRead(path, file.pages, position, into.length);
      return await file.read(into, position);
    } catch (error) {
      if (!(error instanceof DiskError) || error.kind !== "not-found") throw error;
      throw new DiskError("unreadable", path, "the file is missing", { cause: error });
    } finally {
      this.#release(entry);
    }
  }

  /** @returns undefined if the file cannot be opened or mapped. A `read` reports the error. */
  async withPages<Value>(path: string, use: (pages: CachedPages) => Value): Promise<Value | undefined> {
    const entry = this.#acquire(path);
    try {
      const file = await entry.opening.catch(() => undefined);
      return file?.pages === undefined ? undefined : use(file.pages);
    } finally {
      this.#release(entry);
    }
  }

  /**
   * The length at open time, so stale for a file being written.
   * @throws {DiskError} not-found.
   */
  async size(path: string): Promise<number> {
    const entry = this.#acquire(path);
    try {
      return (await entry.opening).size;
    } finally {
      this.#release(entry);
    }
  }

  /**
   * Call before deleting, truncating or replacing a file. A handle in use is closed by its last
   * reader.
   */
  async forget(path: string): Promise<void> {
    this.verified?.forget(path);
    const entry = this.#entries.get(path);
    if (entry !== undefined) this.#drop(entry);
    await Promise.all(this.#closing);
  }

  /** Closes all handles. */
  async close(): Promise<void> {
    for (const entry of [...this.#entries.values()]) this.#drop(entry);
    await Promise.all(this.#closing);
  }

  #acquire(path: string): Entry {
    const known = this.#entries.get(path);
    if (known !== undefined) {
      // Reinsert to keep the map in LRU order.
      this.#entries.delete(path);
      this.#entries.set(path, known);
      known.users += 1;
      return known;
    }
    const entry: Entry = { path, opening: this.#open(path), users: 1, isForgotten: false };
    this.#entries.set(path, entry);
    entry.opening.catch(() => this.#drop(entry));
    this.#evict(this.#filesMax);
    return entry;
  }

  async #open(path: string): Promise<DiskFile> {
    try {
      return await this.#disk.open(path, "read");
    } catch (error) {
      if (!(error instanceof DiskError) || error.kind !== "too-many-files") throw error;
      // The process is out of descriptors: close the idle handles and retry once.
      this.#evict(1);
      await Promise.all(this.#closing);
      return await this.#disk.open(path, "read");
    }
  }

  #release(entry: Entry): void {
    entry.users -= 1;
    if (entry.users > 0) return;
    if (entry.isForgotten) this.#close(entry);
    else this.#evict(this.#filesMax);
  }

  #evict(filesMax: number): void {
    if (this.#entries.size <= filesMax) return;
    for (const entry of this.#entries.values()) {
      if (entry.users > 0) continue;
      this.#drop(entry);
      if (this.#entries.size <= filesMax) return;
    }
  }

  #drop(entry: Entry): void {
    if (entry.isForgotten) return;
    entry.isForgotten = true;
    this.#entries.delete(entry.path);
    if (entry.users === 0) this.#close(entry);
  }

  #close(entry: Entry): void {
    // Errors are harmless: the file either never opened or was only read.
    const closed = entry.opening.then((file) => file.close()).catch(() => {});
    const done = closed.then(() => {
      this.#closing.delete(done);
    });
    this.#closing.add(done);
  }
}
