// `DiskFile` over a file descriptor. libuv retries on EINTR; this file retries short reads and
// writes.

import {
  close,
  closeSync,
  constants,
  fdatasync,
  fstatSync,
  ftruncate,
  openSync,
  read,
  write,
  writeSync,
} from "node:fs";
import { promisify } from "node:util";
import { InvariantError } from "@varve/model";
import { type DiskError, type DiskFile, syncWriteBytesMax } from "../disk.ts";
import type { DataPath } from "./data-path.ts";
import { diskError, readError, syncError } from "./disk-error.ts";

const closeDescriptor = promisify(close);
const setLength = promisify(ftruncate);
const readAt = promisify(read);
const writeAt = promisify(write);

/**
 * The most bytes per write system call. Larger writes make ext4 allocate larger page cache blocks, which is slow
 * on some kernels. Appending on Linux 6.18, in CPU seconds per GB: 0.36 at 16 KiB, 0.23 at 64 KiB, and 1.4 to 2.5
 * at 128 KiB and 1 MiB.
 */
const writePieceBytes = 65_536;

/**
 * The length of the next system call. A long write is split at multiples of the piece size, so that
 * each piece fills one page cache block instead of several smaller ones.
 */
function pieceAt(position: number, leftBytes: number): number {
  return leftBytes <= writePieceBytes ? leftBytes : writePieceBytes - (position % writePieceBytes);
}

/**
 * Opens a file a second time, so that each write through the new descriptor is durable when it returns.
 * @returns null if that fails, and outside Linux, where `O_DSYNC` may leave data in the drive's cache.
 */
function reopenForSyncedWrites(descriptor: number): number | null {
  if (process.platform !== "linux") return null;
  try {
    return openSync(`/proc/self/fd/${descriptor}`, constants.O_WRONLY | constants.O_DSYNC);
  } catch {
    return null;
  }
}

export class NodeFile implements DiskFile {
  readonly path: string;
  readonly #descriptor: number;
  /** The descriptor with `O_DSYNC`. Undefined until the first `writeAndSync`, and null if there can be none. */
  #syncedDescriptor: number | null | undefined;
  readonly #dataPath: DataPath | undefined;
  #size: number;
  #hasUnsyncedWrites = false;
  #state: "open" | "closed" = "open";
  // `close` waits for running calls, which could otherwise hit another file that reuses the
  // descriptor.
  #running = 0;
  #whenIdle: (() => void) | undefined;
  #currentSync: PromiseWithResolvers<void> | undefined;
  /** The queued fsync, shared by all callers since the running one started. */
  #nextSync: PromiseWithResolvers<void> | undefined;
  #syncFailure: DiskError | undefined;

  /** Wraps an open file, and takes ownership of `descriptor`. */
  constructor(path: string, descriptor: number, size: number, dataPath?: DataPath) {
    this.#dataPath = dataPath;
    this.path = path;
    this.#descriptor = descriptor;
    this.#size = size;
  }

  get size(): number {
    return this.#size;
  }

  modifiedMs(): number {
    try {
      return fstatSync(this.#descriptor).mtimeMs;
    } catch {
      // The read or write that follows reports the error.
      return Number.NaN;
    }
  }

  writeSync(bytes: Uint8Array, position: number): void {
    this.#requireOpen();
    const length = bytes.byteLength;
    if (length > syncWriteBytesMax)
      throw new InvariantError(`${this.path}: a synchronous write of ${length} bytes, at most ${syncWriteBytesMax}`);
    let done = 0;
    try {
      while (done < length)
        done += writeSync(this.#descriptor, bytes, done, pieceAt(position + done, length - done), position + done);
    } catch (error) {
      throw diskError(error, this.path, `write ${length} bytes at ${position}`);
    } finally {
      this.#grow(position + done);
    }
  }

  write(bytes: Uint8Array, position: number): Promise<void> {
    const length = bytes.byteLength;
    return this.#run(`write ${length} bytes at ${position}`, async () => {
      for (let done = 0; done < length; this.#grow(position + done)) {
        done += (await writeAt(this.#descriptor, bytes, done, pieceAt(position + done, length - done), position + done))
          .bytesWritten;
      }
    });
  }

  read(into: Uint8Array, position: number): Promise<number> {
    const length = into.byteLength;
    return this.#run(`read ${length} bytes at ${position}`, async () => {
      let done = 0;
      while (done < length) {
        const { bytesRead } = await readAt(this.#descriptor, into, done, length - done, position + done).catch(
          (error: unknown) => {
            throw readError(error, this.path, position + done);
          },
        );
        if (bytesRead === 0) break;
        done += bytesRead;
      }
      return done;
    });
  }

  tryAllocate(position: number, length: number): boolean {
    this.#requireOpen();
    if (this.#dataPath?.attempt((calls) => calls.allocate(this.#descriptor, position, length)) !== true) return false;
    this.#grow(position + length);
    return true;
  }

  truncate(length: number): Promise<void> {
    return this.#run(`truncate to ${length} bytes`, async () => {
      await setLength(this.#descriptor, length);
      this.#size = length;
      this.#hasUnsyncedWrites = true;
    });
  }

  /**
   * Makes the file's content durable. Fsyncs are serialized: the kernel reports a writeback error only once per
   * descriptor, so a concurrent fsync could report success before the failing one returns.
   */
  sync(): Promise<void> {
    if (this.#state !== "open") return Promise.reject(this.#closedError());
    if (this.#nextSync !== undefined) return this.#nextSync.promise;
    this.#nextSync = Promise.withResolvers();
    const { promise } = this.#nextSync;
    this.#running += 1;
    if (this.#currentSync === undefined) this.#startSync();
    return promise;
  }

  /**
   * Uses one write with `O_DSYNC` if the file has nothing else to sync, since that covers only its own bytes. The
   * first call always syncs the whole file, which an earlier process may have left unsynced.
   */
  writeAndSync(bytes: Uint8Array, position: number): Promise<void> {
    this.#requireOpen();
    const descriptor = this.#syncedDescriptor;
    if (descriptor === undefined) this.#syncedDescriptor = reopenForSyncedWrites(this.#descriptor);
    const isClean = !this.#hasUnsyncedWrites && this.#running === 0 && this.#syncFailure === undefined;
    const isSmallOverwrite = bytes.length <= writePieceBytes && position + bytes.length <= this.#size;
    if (typeof descriptor !== "number" || !isClean || !isSmallOverwrite) {
      this.writeSync(bytes, position);
      return this.sync();
    }
    // The write counts as the running fsync, so later ones wait for it and share its failure.
    this.#currentSync = Promise.withResolvers();
    this.#running += 1;
    const { promise } = this.#currentSync;
    this.#writeSynced(descriptor, bytes, position, 0);
    return promise;
  }

  #writeSynced(descriptor: number, bytes: Uint8Array, position: number, done: number): void {
    write(descriptor, bytes, done, bytes.length - done, position + done, (error, written) => {
      if (error !== null || done + written === bytes.length) this.#syncEnded(error);
      else this.#writeSynced(descriptor, bytes, position, done + written);
    });
  }

  async close(): Promise<void> {
    this.#requireOpen();
    this.#state = "closed";
    if (this.#running > 0) await new Promise<void>((resolve) => (this.#whenIdle = resolve));
    try {
      if (typeof this.#syncedDescriptor === "number") await closeDescriptor(this.#syncedDescriptor);
      if (this.#closesAtOnce()) closeSync(this.#descriptor);
      else await closeDescriptor(this.#descriptor);
    } catch (error) {
      throw diskError(error, this.path, "close");
    }
  }

  /**
   * Whether closing needs no I/O, and so no trip through the thread pool. A network file system writes dirty pages
   * back on close, the last close of a deleted file frees its blocks, and on Windows a virus scanner may run.
   */
  #closesAtOnce(): boolean {
    if (this.#hasUnsyncedWrites || this.#syncFailure !== undefined || process.platform === "win32") return false;
    try {
      return fstatSync(this.#descriptor).nlink > 0;
    } catch {
      return false;
    }
  }

  #startSync(): void {
    this.#hasUnsyncedWrites = false;
    this.#currentSync = this.#nextSync;
    this.#nextSync = undefined;
    if (this.#syncFailure === undefined) fdatasync(this.#descriptor, this.#syncEnded);
    else this.#syncEnded(null);
  }

  readonly #syncEnded = (error: Error | null): void => {
    const { resolve, reject } = this.#currentSync!;
    if (error !== null) this.#syncFailure ??= syncError(error, this.path);
    this.#currentSync = undefined;
    if (this.#syncFailure === undefined) resolve();
    else reject(this.#syncFailure);
    this.#callEnded();
    if (this.#nextSync !== undefined) this.#startSync();
  };

  async #run<Value>(action: string, call: () => Promise<Value>): Promise<Value> {
    this.#requireOpen();
    this.#running += 1;
    try {
      return await call();
    } catch (error) {
      throw diskError(error, this.path, action);
    } finally {
      this.#callEnded();
    }
  }

  #callEnded(): void {
    this.#running -= 1;
    if (this.#running === 0) this.#whenIdle?.();
  }

  #grow(end: number): void {
    this.#hasUnsyncedWrites = true;
    if (end > this.#size) this.#size = end;
  }

  #requireOpen(): void {
    if (this.#state !== "open") throw this.#closedError();
  }

  #closedError(): InvariantError {
    return new InvariantError(`${this.path}: used after it was closed`);
  }
}
