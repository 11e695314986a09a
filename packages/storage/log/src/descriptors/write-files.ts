// Bounds the descriptors that all logs hold for writing. A segment's file gives up its descriptor when
// another needs one or when it is idle, and reopens on demand. Meanwhile small appends are deferred.
//
// A file with unsynced writes is synced before its descriptor is closed, and a failure of that sync
// fails every later call: the kernel may not report the write-back error to a new descriptor.

import { invariant } from "@varve/model";
import { type Clock, type Disk, DiskError, type DiskFile } from "@varve/runtime";
import { contentOf, DeferredWrites } from "../deferral/deferred-writes.ts";

/** Evictions share the thread pool with the journal's syncs. */
const evictionsAtOnceMax = 2;
/**
 * Waiting opens resume in groups of up to this many, so that their appends share a journal commit
 * and a replication message.
 */
const resumedAtOnceMax = 64;
/** Idle files that an eviction looks at to find one that needs no sync. */
export const evictionCandidatesMax = 64;
/** `closeUnused` leaves this many files open, so that a small broker never waits to reopen one. */
export const unusedFilesMax = 256;

export class WriteFiles {
  readonly ports: { readonly disk: Disk; readonly clock: Clock };
  /** Called when a file opens while `isCrowded`. */
  onCrowded: () => void = () => {};
  readonly deferred: DeferredWrites = new DeferredWrites();
  readonly #filesMax: number;
  /** Eviction starts above this, so that one stalled sync does not block the next open. */
  readonly #filesTarget: number;
  /** A small part of the pool, since these slots stay unused while the group fills. */
  readonly #groupSize: number;
  /** Files that hold a descriptor and are not being evicted, in the order they were opened. */
  readonly #open = new Set<WriteFile>();
  readonly #waiting: (() => void)[] = [];
  #slotsTaken = 0;
  #evictions = 0;

  /** @param filesMax at least 1. */
  constructor(ports: WriteFiles["ports"], filesMax: number) {
    this.ports = ports;
    this.#filesMax = filesMax;
    this.#filesTarget = Math.max(1, filesMax - evictionsAtOnceMax);
    this.#groupSize = Math.min(resumedAtOnceMax, Math.ceil(filesMax / 8));
  }

  /** How many logs can keep their descriptor while they are idle. */
  get idleFilesMax(): number {
    return Math.max(0, Math.min(unusedFilesMax, this.#filesMax - evictionsAtOnceMax));
  }

  /** Whether `closeUnused` may have work. */
  get isCrowded(): boolean {
    return this.#open.size > unusedFilesMax;
  }

  /** Calls `open` once a slot is free. Close the result before renaming or deleting the file. */
  async open(path: string, open: (disk: Disk, path: string) => Promise<DiskFile>): Promise<WriteFile> {
    const handle = await this.acquire(() => open(this.ports.disk, path));
    const file = new WriteFile(this, path, { handle });
    this.opened(file);
    return file;
  }

  /** Returns an existing file of `size` bytes, which opens on first use. */
  openLater(path: string, size: number): WriteFile {
    return new WriteFile(this, path, { size });
  }

  /** Returns an empty file, which is created on first use. Each attempt calls `makeDirectory` first. */
  createLater(path: string, makeDirectory: () => Promise<void>): WriteFile {
    this.deferred.missing.add(path);
    return new WriteFile(this, path, { makeDirectory });
  }

  /** Takes a slot, which the caller gives back with `release` unless this throws. */
  async acquire(open: () => Promise<DiskFile>): Promise<DiskFile> {
    if (this.#slotsTaken < this.#filesMax && this.#waiting.length === 0) this.#slotsTaken += 1;
    else {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
        this.trim();
      });
    }
    try {
      return await open();
    } catch (error) {
      this.release();
      throw error;
    }
  }

  opened(file: WriteFile): void {
    this.#open.add(file);
    if (this.isCrowded) this.onCrowded();
    this.trim();
  }

  release(file?: WriteFile): void {
    if (file !== undefined) this.#open.delete(file);
    this.#slotsTaken -= 1;
    if (this.#filesMax - this.#slotsTaken >= Math.min(this.#waiting.length, this.#groupSize)) this.#resumeWaiting();
  }

  #resumeWaiting(): void {
    for (const resume of this.#waiting.splice(0, this.#filesMax - this.#slotsTaken)) {
      this.#slotsTaken += 1;
      resume();
    }
  }

  /** Starts evictions while demand exceeds the target. */
  trim(): void {
    while (
      this.#evictions < evictionsAtOnceMax &&
      this.#slotsTaken + this.#waiting.length - this.#evictions > this.#filesTarget
    ) {
      // Without a file to evict, the group may never fill.
      if (this.evictOne() === undefined) return this.#resumeWaiting();
    }
  }

  /** Prefers a file that needs no sync. @returns undefined when every file is in use. */
  evictOne(): Promise<void> | undefined {
    let victim: WriteFile | undefined;
    let candidates = 0;
    for (const file of this.#open) {
      if (!file.isIdle) continue;
      if (victim === undefined || !file.isDirty) victim = file;
      candidates += 1;
      if (!file.isDirty || candidates === evictionCandidatesMax) break;
    }
    return victim && this.#evict(victim);
  }

  /** Closes, one at a time, the synced files that have not been written since the previous call. */
  async closeUnused(shouldStop: () => boolean): Promise<void> {
    for (const file of [...this.#open]) {
      if (!this.isCrowded || shouldStop()) return;
      if (!file.takeWasUsed() && this.#open.has(file) && file.isIdle && !file.isDirty) await this.#evict(file);
    }
  }

  /** Closes, one at a time, the idle files whose path starts with `prefix`. */
  async closeIdle(prefix: string): Promise<void> {
    for (const file of [...this.#open])
      if (file.path.startsWith(prefix) && this.#open.has(file) && file.isIdle) await this.#evict(file);
  }

  #evict(victim: WriteFile): Promise<void> {
    this.#open.delete(victim);
    this.#evictions += 1;
    return victim.evict().then(() => {
      this.#evictions -= 1;
      this.release();
      this.trim();
    });
  }
}

/** How a `WriteFile` starts: open, closed with a known length, or not created yet. */
interface InitialFile {
  readonly handle?: DiskFile;
  readonly size?: number;
  readonly makeDirectory?: () => Promise<void>;
}

/** A `DiskFile` whose asynchronous calls reopen it as needed. `writeSync` requires `isOpen` or `canDefer`. */
export class WriteFile implements DiskFile {
  readonly path: string;
  readonly #pool: WriteFiles;
  /** The latest handle; closed or closing unless `#isOpen`, and undefined before the first open. */
  #handle: DiskFile | undefined;
  readonly #initialSize: number;
  /** Set until the file exists. */
  #makeDirectory: (() => Promise<void>) | undefined;
  #isOpen: boolean;
  #isClosed = false;
  #eviction: Promise<void> | undefined;
  #reopening: Promise<void> | undefined;
  readonly #calls = new Set<Promise<unknown>>();
  /** Appends that `reopen` has woken, and that get one turn of the event loop to write. */
  #reservations = 0;
  #changes = 0;
  /** `#changes` at the last `takeWasUsed`. */
  #seenChanges = -1;
  /** Undefined before the first sync: a previous process may have left unsynced pages. */
  #syncedChanges: number | undefined;
  #failure: unknown;

  constructor(pool: WriteFiles, path: string, { handle, size = 0, makeDirectory }: InitialFile) {
    this.path = path;
    this.#pool = pool;
    this.#handle = handle;
    this.#isOpen = handle !== undefined;
    this.#initialSize = size;
    this.#makeDirectory = makeDirectory;
  }

  get size(): number {
    return this.#pool.deferred.get(this.path)?.end ?? this.#handle?.size ?? this.#initialSize;
  }

  get exists(): boolean {
    return this.#makeDirectory === undefined;
  }

  /** Whether the file's creation or some of its appends are waiting for `flush`. */
  get isDeferred(): boolean {
    return !this.exists || this.#pool.deferred.get(this.path) !== undefined;
  }

  /** Whether `writeSync` can append this many bytes without a descriptor. */
  canDefer(bytes: number): boolean {
    return this.#failure === undefined && this.#pool.deferred.hasCapacity(this.path, bytes);
  }

  /** Creates the file and writes its deferred appends, as every other asynchronous call but `close` does first. */
  flush(): Promise<void> {
    return this.#use(async () => {});
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get isIdle(): boolean {
    return this.#calls.size === 0 && this.#reservations === 0 && !this.#isClosed;
  }

  get isDirty(): boolean {
    return this.#changes > (this.#syncedChanges ?? 0);
  }

  /** Whether the file was created or written since the previous call. */
  takeWasUsed(): boolean {
    const wasUsed = this.#seenChanges !== this.#changes;
    this.#seenChanges = this.#changes;
    return wasUsed;
  }

  /** Once this resolves, `isOpen` holds until the next turn of the event loop. */
  reopen(): Promise<void> {
    return this.#use(async () => {
      this.#reservations += 1;
      this.#pool.ports.clock.defer(() => {
        this.#reservations -= 1;
        this.#pool.trim();
      });
    });
  }

  /** Requires `isOpen`. 0 if no other process can write to the file. */
  modifiedMs(): number {
    return this.#handle!.modifiedMs?.() ?? 0;
  }

  writeSync(bytes: Uint8Array, position: number): void {
    invariant(!this.#isClosed, "a segment was written after it was closed");
    if (!this.#isOpen) return this.#pool.deferred.add(this.path, bytes, position);
    this.#changes += 1;
    this.#handle!.writeSync(bytes, position);
  }

  write(bytes: Uint8Array, position: number): Promise<void> {
    return this.#use(() => this.#handle!.write(bytes, position).finally(() => this.#changes++));
  }

  truncate(length: number): Promise<void> {
    return this.#use(() => this.#handle!.truncate(length).finally(() => this.#changes++));
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#use(() => this.#handle!.read(into, position));
  }

  sync(): Promise<void> {
    const isSynced = !this.#isOpen && this.#failure === undefined && this.#syncedChanges === this.#changes;
    return isSynced && !this.isDeferred ? Promise.resolve() : this.#use(() => this.#sync());
  }

  /** Discards any deferred appends. */
  async close(): Promise<void> {
    invariant(!this.#isClosed, `${this.path}: closed twice`);
    this.#isClosed = true;
    await Promise.allSettled([this.#eviction, ...this.#calls]);
    this.#pool.deferred.delete(this.path);
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await this.#handle!.close().finally(() => this.#pool.release(this));
  }

  /** Gives up the descriptor of an idle file. Never rejects: the next call reports a failure. */
  evict(): Promise<void> {
    this.#isOpen = false;
    this.#eviction = (this.isDirty ? this.#sync() : Promise.resolve())
      .finally(() => this.#handle!.close())
      .catch((error: unknown) => {
        this.#failure ??= error;
      });
    return this.#eviction;
  }

  async #sync(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const changes = this.#changes;
    try {
      await this.#handle!.sync();
    } catch (error) {
      this.#failure ??= error;
      throw error;
    }
    this.#syncedChanges = Math.max(changes, this.#syncedChanges ?? 0);
  }

  async #use<Value>(call: () => Promise<Value>): Promise<Value> {
    invariant(!this.#isClosed, `${this.path}: used after it was closed`);
    if (!this.#isOpen) {
      this.#reopening ??= this.#reopen().finally(() => {
        this.#reopening = undefined;
      });
    }
    const running = this.#reopening?.then(call) ?? call();
    this.#calls.add(running);
    try {
      return await running;
    } finally {
      this.#calls.delete(running);
      this.#pool.trim();
    }
  }

  async #reopen(): Promise<void> {
    await this.#eviction;
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#makeDirectory !== undefined) await this.#makeDirectory();
    const open = () => this.#pool.ports.disk.open(this.path, this.exists ? "write" : "create");
    const handle = await this.#pool.acquire(() =>
      open().catch(async (error: unknown) => {
        if (!(error instanceof DiskError) || error.kind !== "too-many-files") throw error;
        // Connections have taken more than their share: make do with fewer files.
        await this.#pool.evictOne();
        return open();
      }),
    );
    this.#handle = handle;
    this.#makeDirectory = undefined;
    try {
      this.#writeDeferred(handle);
    } catch (error) {
      // The appends stay deferred, and the next attempt overwrites any part that was written.
      await handle.close().finally(() => this.#pool.release());
      throw error;
    }
    this.#isOpen = true;
    this.#pool.opened(this);
  }

  #writeDeferred(handle: DiskFile): void {
    const range = this.#pool.deferred.get(this.path);
    if (range !== undefined) {
      this.#changes += 1;
      handle.writeSync(contentOf(range), range.position);
    }
    this.#pool.deferred.delete(this.path);
  }
}
