// An LRU pool of read handles, shared by all logs. write-files.ts pools the write handles.

import { type CachedPages, type Disk, DiskError, type DiskFile } from "@varve/runtime";
import { contentOf, type DeferredRange, type DeferredWrites } from "../deferral/deferred-writes.ts";
import type { VerifiedRanges } from "./verified-ranges.ts";

interface Entry {
  readonly path: string;
  readonly opening: Promise<DiskFile>;
  pages: CachedPages | undefined;
  users: number;
  /** Whether the read handle was removed from the pool. Its last user then closes it. */
  isForgotten: boolean;
}

export class OpenFiles {
  /**
   * Tracks the batches whose checksums were verified and that may be sent straight from the page cache. Undefined
   * if the disk cannot map files into memory.
   */
  readonly verified: VerifiedRanges | undefined;
  readonly #disk: Disk;
  readonly #filesMax: number;
  readonly #deferred: DeferredWrites | undefined;
  /** The open read handles by path, least recently used first. */
  readonly #entries = new Map<string, Entry>();
  readonly #closing = new Set<Promise<void>>();
  /**
   * The paths of files that are being deleted or replaced. Their handles close as soon as they are idle; see
   * `bypass`.
   */
  readonly #bypassed = new Set<string>();
  /** The serial numbers of the reads in progress, oldest first. */
  readonly #pendingReads = new Set<number>();
  #readCount = 0;

  /**
   * Creates an empty pool of read handles.
   * @param filesMax at least 1; exceeded only while more files are being read concurrently.
   */
  constructor(disk: Disk, filesMax: number, verified?: VerifiedRanges, deferred?: DeferredWrites) {
    this.#deferred = deferred;
    this.verified = verified;
    this.#disk = disk;
    this.#filesMax = filesMax;
  }

  get count(): number {
    return this.#entries.size;
  }

  /** The serial number of the oldest read in progress. See `LogStore.oldestPendingRead`. */
  get oldestPendingRead(): number | undefined {
    return this.#pendingReads.values().next().value;
  }

  /**
   * Reads from a segment's file, as `DiskFile.read` does. Appends that are still only in memory count as part of
   * the file.
   * @throws {DiskError} with a missing file reported as unreadable.
   */
  read(path: string, into: Uint8Array, position: number): Promise<number> {
    const range = this.#deferred?.get(path);
    return range === undefined
      ? this.#readFile(path, into, position)
      : this.#readWithDeferred(path, into, position, range);
  }

  async #readWithDeferred(path: string, into: Uint8Array, position: number, range: DeferredRange): Promise<number> {
    const stored = into.subarray(0, Math.max(0, range.position - position));
    const storedBytes = stored.length === 0 ? 0 : await this.#readFile(path, stored, position);
    if (position + storedBytes < range.position) return storedBytes;
    const from = position + storedBytes - range.position;
    const deferred = contentOf(range).subarray(from, from + into.length - storedBytes);
    into.set(deferred, storedBytes);
    return storedBytes + deferred.length;
  }

  async #readFile(path: string, into: Uint8Array, position: number): Promise<number> {
    const entry = this.#acquire(path);
    const serial = ++this.#readCount;
    this.#pendingReads.add(serial);
    try {
      const file = await entry.opening;
      entry.pages = file.pages;
      if (file.pages !== undefined) this.verified?.beforeRead(path, file.pages, position, into.length);
      return await file.read(into, position);
    } catch (error) {
      if (!(error instanceof DiskError) || error.kind !== "not-found") throw error;
      throw new DiskError("unreadable", path, "the file is missing", { cause: error });
    } finally {
      this.#pendingReads.delete(serial);
      this.#release(entry);
    }
  }

  /** Records the batches that a read has verified, except for deferred ones, which are not in the page cache. */
  noteVerified(path: string, position: number, batches: Uint8Array): void {
    const fileEnd = this.#deferred?.get(path)?.position ?? Number.POSITIVE_INFINITY;
    this.verified?.noteVerified(path, position, batches.subarray(0, Math.max(0, fileEnd - position)));
  }

  /**
   * Gives access to a file's pages in the page cache, until the caller next awaits. Undefined unless a `read` has
   * left the file open.
   */
  pagesOf(path: string): CachedPages | undefined {
    const entry = this.#entries.get(path);
    if (entry !== undefined) this.#touch(entry);
    return entry?.pages;
  }

  /**
   * Returns a file's length at the time it was opened, which is stale for a file being written.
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
   * Closes a file's read handle. Call before deleting, truncating or replacing the file. A handle in use is closed
   * by its last reader.
   */
  async forget(path: string): Promise<void> {
    this.verified?.forget(path);
    const entry = this.#entries.get(path);
    if (entry !== undefined) this.#drop(entry);
    await Promise.all(this.#closing);
  }

  /**
   * Stops pooling a file's read handle until the result is disposed. Windows cannot delete or replace an open
   * file, so a read that reopened it after `forget` would block that for ever.
   */
  bypass(path: string): Disposable {
    this.#bypassed.add(path);
    return { [Symbol.dispose]: () => void this.#bypassed.delete(path) };
  }

  /** Closes the handles of all paths that start with `prefix`. */
  async close(prefix = ""): Promise<void> {
    for (const entry of [...this.#entries.values()]) if (entry.path.startsWith(prefix)) this.#drop(entry);
    await Promise.all(this.#closing);
  }

  #acquire(path: string): Entry {
    const known = this.#entries.get(path);
    if (known !== undefined) {
      this.#touch(known);
      known.users += 1;
      return known;
    }
    const entry: Entry = { path, opening: this.#open(path), pages: undefined, users: 1, isForgotten: false };
    this.#entries.set(path, entry);
    entry.opening.catch(() => this.#drop(entry));
    this.#evict(this.#filesMax);
    return entry;
  }

  /** Marks a read handle as the most recently used, by moving it to the end of the map. */
  #touch(entry: Entry): void {
    this.#entries.delete(entry.path);
    this.#entries.set(entry.path, entry);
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
    else if (this.#bypassed.has(entry.path)) this.#drop(entry);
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
