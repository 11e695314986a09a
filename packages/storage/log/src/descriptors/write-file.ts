// A segment's file for writing, which gives up its descriptor on request and reopens on demand.
//
// A file with unsynced writes is synced before its descriptor is closed, and a failure of that sync
// fails every later sync and reopening: the kernel may not report the write-back error to a new descriptor.

import { invariant } from "@varve/model";
import { type Clock, type Disk, DiskError, type DiskFile, syncWriteBytesMax } from "@varve/runtime";
import { contentOf, type DeferredWrites } from "../deferral/deferred-writes.ts";
import type { VerifiedRanges } from "./verified-ranges.ts";

/**
 * The pool from which a segment's file gets its write descriptor, and to which it returns it. `WriteFiles`
 * implements it.
 */
export interface DescriptorPool {
  readonly ports: { readonly disk: Disk; readonly clock: Clock };
  readonly deferred: DeferredWrites;
  readonly verified: VerifiedRanges | undefined;
  acquire(open: () => Promise<DiskFile>): Promise<DiskFile>;
  opened(file: WriteFile): void;
  release(file?: WriteFile): void;
  trim(): void;
  evictOne(): Promise<void> | undefined;
}

/**
 * Whether a segment's file exists and has a descriptor. It goes from `uncreated` or `released` to `open` when a
 * call needs it, and back to `released` when it is evicted.
 */
export type FileState =
  /**
   * The file does not exist yet, and its appends wait in memory. Each attempt to create it calls `makeDirectory`
   * first.
   */
  | { readonly kind: "uncreated"; readonly makeDirectory: () => Promise<void> }
  /**
   * The file has `size` bytes and no descriptor, so new appends wait in memory. `eviction` resolves when its last
   * descriptor is synced and closed.
   */
  | { readonly kind: "released"; readonly size: number; readonly eviction?: Promise<void> }
  /** The file has a descriptor. It may still lack the latest small appends. */
  | { readonly kind: "open"; readonly handle: DiskFile };

/**
 * A segment's file for writing, which may give up its descriptor and reopens when an asynchronous call needs it.
 * Deferred appends stay in memory until the next write or asynchronous call.
 */
export class WriteFile implements Omit<DiskFile, "writeSync"> {
  readonly path: string;
  readonly #pool: DescriptorPool;
  #state: FileState;
  /** Whether `close` has begun. Running calls still finish, and may open the file meanwhile. */
  #isClosed = false;
  #reopening: Promise<void> | undefined;
  readonly #calls = new Set<Promise<unknown>>();
  /**
   * The number of appends that have just waited for `reopen`. Each keeps the file open for one turn of the event
   * loop, in which to write.
   */
  #reservations = 0;
  #changes = 0;
  #appendsSinceSync = 0;
  /** The number of appends between the last two syncs. */
  #appendsBeforeSync = 0;
  /** The count of writes (`#changes`) at the last call of `takeWasUsed`. */
  #seenChanges = -1;
  /**
   * The count of writes (`#changes`) that the last sync covered. Undefined before the first sync, since a previous
   * process may have left unsynced pages.
   */
  #syncedChanges: number | undefined;
  #failure: unknown;

  constructor(pool: DescriptorPool, path: string, state: FileState) {
    this.path = path;
    this.#pool = pool;
    this.#state = state;
  }

  get size(): number {
    const state = this.#state;
    const fileBytes = state.kind === "open" ? state.handle.size : state.kind === "released" ? state.size : 0;
    return this.#pool.deferred.get(this.path)?.end ?? fileBytes;
  }

  /** How busy the file is: its appends since the last sync, or between the last two if those were more. */
  get recentAppends(): number {
    return Math.max(this.#appendsSinceSync, this.#appendsBeforeSync);
  }

  get exists(): boolean {
    return this.#state.kind !== "uncreated";
  }

  /** Whether the file has yet to be created, or lacks appends that are only in memory. `flush` completes it. */
  get isDeferred(): boolean {
    return !this.exists || this.#pool.deferred.get(this.path) !== undefined;
  }

  /**
   * Whether an fsync of the file, or closing it to free its descriptor, has failed. The file can then not be
   * synced or reopened.
   */
  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /**
   * Creates the file if needed, and writes the appends that were only in memory. Every other asynchronous call but
   * `close` does this first.
   */
  flush(): Promise<void> {
    return this.#use(async () => {});
  }

  get isOpen(): boolean {
    return this.#state.kind === "open";
  }

  get isIdle(): boolean {
    return this.#calls.size === 0 && this.#reservations === 0 && !this.#isClosed;
  }

  /** Whether this process has written to the file since its last sync. What an earlier process wrote does not count. */
  get isDirty(): boolean {
    return this.#changes > (this.#syncedChanges ?? 0);
  }

  /** Whether the file was created or written since the previous call. */
  takeWasUsed(): boolean {
    const wasUsed = this.#seenChanges !== this.#changes;
    this.#seenChanges = this.#changes;
    return wasUsed;
  }

  /** Opens the file if needed. Once this resolves, `isOpen` holds until the next turn of the event loop. */
  reopen(): Promise<void> {
    return this.#use(async () => {
      this.#reservations += 1;
      this.#pool.ports.clock.defer(() => {
        this.#reservations -= 1;
        this.#pool.trim();
      });
    });
  }

  /**
   * Appends whole, valid batches, after any deferred ones.
   * @param isDeferred whether they may stay in memory. They also do if the file is closed.
   * @throws {DiskError} no-space (the write may be partial), io.
   */
  append(batches: Uint8Array, position: number, isDeferred: boolean): void {
    invariant(!this.#isClosed, "a segment was written after it was closed");
    const state = this.#state;
    this.#appendsSinceSync += 1;
    if (isDeferred || state.kind !== "open") return this.#pool.deferred.add(this.path, batches, position);
    this.#writeDeferred(state.handle);
    this.#writeBatches(state.handle, batches, position);
  }

  write(bytes: Uint8Array, position: number): Promise<void> {
    return this.#use(() => this.#handle.write(bytes, position).finally(() => this.#changes++));
  }

  truncate(length: number): Promise<void> {
    return this.#use(() => this.#handle.truncate(length).finally(() => this.#changes++));
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#use(() => this.#handle.read(into, position));
  }

  sync(): Promise<void> {
    const isSynced = !this.isOpen && this.#failure === undefined && this.#syncedChanges === this.#changes;
    return isSynced && !this.isDeferred ? Promise.resolve() : this.#use(() => this.#sync(this.#handle));
  }

  /** Closes the file once the running calls have ended. Discards any appends that are only in memory. */
  async close(): Promise<void> {
    invariant(!this.#isClosed, `${this.path}: closed twice`);
    this.#isClosed = true;
    await Promise.allSettled([this.#eviction, ...this.#calls]);
    this.#pool.deferred.delete(this.path);
    if (!this.isOpen) return;
    const handle = this.#handle;
    this.#state = { kind: "released", size: handle.size };
    await handle.close().finally(() => this.#pool.release(this));
  }

  /**
   * Gives up the descriptor of an idle file, whose deferred appends stay in memory. Never rejects: the next call
   * reports a failure.
   */
  evict(): Promise<void> {
    const handle = this.#handle;
    const eviction = (this.isDirty ? this.#sync(handle) : Promise.resolve())
      .finally(() => handle.close())
      .catch((error: unknown) => {
        this.#failure ??= error;
      });
    this.#state = { kind: "released", size: handle.size, eviction };
    return eviction;
  }

  get #handle(): DiskFile {
    invariant(this.#state.kind === "open", "a segment's file was used without its descriptor");
    return this.#state.handle;
  }

  get #eviction(): Promise<void> | undefined {
    return this.#state.kind === "released" ? this.#state.eviction : undefined;
  }

  async #sync(handle: DiskFile): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const changes = this.#changes;
    this.#appendsBeforeSync = this.#appendsSinceSync;
    this.#appendsSinceSync = 0;
    try {
      await handle.sync();
    } catch (error) {
      this.#failure ??= error;
      throw error;
    }
    this.#syncedChanges = Math.max(changes, this.#syncedChanges ?? 0);
  }

  async #use<Value>(call: () => Promise<Value>): Promise<Value> {
    invariant(!this.#isClosed, `${this.path}: used after it was closed`);
    if (!this.isOpen) {
      this.#reopening ??= this.#reopen().finally(() => {
        this.#reopening = undefined;
      });
    }
    const start = () => {
      this.#writeDeferred(this.#handle);
      return call();
    };
    const running = this.#reopening?.then(start) ?? start();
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
    if (this.#state.kind === "uncreated") await this.#state.makeDirectory();
    const open = () => this.#pool.ports.disk.open(this.path, this.exists ? "write" : "create");
    const handle = await this.#pool.acquire(() =>
      open().catch(async (error: unknown) => {
        if (!(error instanceof DiskError) || error.kind !== "too-many-files") throw error;
        // Connections have taken more than their share: make do with fewer files.
        await this.#pool.evictOne();
        return open();
      }),
    );
    try {
      this.#writeDeferred(handle);
    } catch (error) {
      this.#state = { kind: "released", size: handle.size };
      await handle.close().finally(() => this.#pool.release());
      throw error;
    }
    this.#pool.deferred.delete(this.path);
    this.#state = { kind: "open", handle };
    this.#pool.opened(this);
  }

  /** After a failure the appends stay deferred, and the next attempt overwrites any part that was written. */
  #writeDeferred(handle: DiskFile): void {
    const range = this.#pool.deferred.get(this.path);
    if (range === undefined) return;
    try {
      this.#writeBatches(handle, contentOf(range), range.position);
    } catch (error) {
      if (error instanceof DiskError && error.kind === "no-space") this.#pool.deferred.onNoSpace();
      throw error;
    }
    this.#pool.deferred.delete(this.path);
  }

  #writeBatches(handle: DiskFile, batches: Uint8Array, position: number): void {
    const { verified } = this.#pool;
    verified?.beforeWrite(this.path, handle);
    this.#changes += 1;
    for (let at = 0; at < batches.length; at += syncWriteBytesMax) {
      const piece = batches.length > syncWriteBytesMax ? batches.subarray(at, at + syncWriteBytesMax) : batches;
      handle.writeSync(piece, position + at);
    }
    verified?.noteWritten(this.path, position, batches);
  }
}
