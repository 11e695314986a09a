// The disk port: one data directory, with relative paths such as "a/b.log" and no "..". Appends to
// the page cache are synchronous; anything that may block returns a promise.

export type DiskErrorKind =
  "not-found" | "exists" | "no-space" | "too-many-files" | "locked" | "not-empty" | "unreadable" | "io";

/**
 * A failed disk operation. `unreadable` is a failed read, which may succeed later or on another
 * replica. After `io` from a write or sync, the file's content is unknown.
 */
export class DiskError extends Error {
  override readonly name = "DiskError";
  readonly kind: DiskErrorKind;
  readonly path: string;
  /**
   * Whether the error is an fsync that ran out of space. This file's content is then unknown; other files are
   * unaffected.
   */
  readonly wantsRoom: boolean;
  /** Whether the error is that the data directory itself could not be created or locked. */
  readonly isOfDirectory: boolean;
  constructor(
    kind: DiskErrorKind,
    path: string,
    message: string,
    options?: { cause?: unknown; wantsRoom?: boolean; isOfDirectory?: boolean },
  ) {
    super(`${path}: ${message}`, options);
    this.kind = kind;
    this.path = path;
    this.wantsRoom = options?.wantsRoom ?? false;
    this.isOfDirectory = options?.isOfDirectory ?? false;
  }
}

/** Bounds how long `writeSync` blocks the event loop. Split larger writes or use `write`. */
export const syncWriteBytesMax = 1_048_576;

/** The pages of an open file in the page cache. No call waits for the disk. */
export interface CachedPages {
  /**
   * The shortest file range that is worth memory-mapping; shorter ones are cheaper to copy. It exceeds every chunk
   * that an encoder copies into its message.
   */
  readonly mappedBytesMin: number;
  /** When any process last wrote to the file, as wall-clock milliseconds; NaN if unknown. */
  modifiedMs(): number;
  /** Whether the whole byte range is in the page cache. */
  has(position: number, length: number): boolean;
  /**
   * Maps a range that `has` just confirmed, and returns a reference-counted view that stands for it; see
   * `loadMapped`. The range must not be written or truncated afterwards, even once the view is released: a socket
   * may still refer to its pages.
   * @param verify called if the range is read again, because the view is held for long or the file closes. If it
   * returns false, the view is filled with zeros and a TCP socket that sends it closes.
   * @returns undefined if the caller has to read the range instead.
   */
  map(position: number, length: number, verify: (bytes: Uint8Array) => boolean): Uint8Array | undefined;
}

/** An open file. Positions and lengths are bytes. It must not be used after `close`. */
export interface DiskFile {
  readonly path: string;
  /** The file's length as tracked by this handle, without a system call. */
  readonly size: number;
  /**
   * Gives access to the file's pages in the page cache. Present if the file was opened for reading on a disk that
   * `canMap`.
   */
  readonly pages?: CachedPages;
  /**
   * When any process last wrote to the file, as wall-clock milliseconds; NaN if unknown. Absent where no other
   * process can write.
   */
  modifiedMs?(): number;
  /**
   * Writes all of `bytes`, at most `syncWriteBytesMax`, to the page cache, extending the file if
   * needed. The caller may reuse the buffer on return.
   * @throws {DiskError} no-space (the write may be partial), io.
   */
  writeSync(bytes: Uint8Array, position: number): void;
  /** An asynchronous write of any length. `bytes` must not change until it resolves. */
  write(bytes: Uint8Array, position: number): Promise<void>;
  /**
   * Reads from `position` into the buffer.
   * @returns the number of bytes read, which is short only at the end of the file.
   */
  read(into: Uint8Array, position: number): Promise<number>;
  /**
   * Extends the file with zeros that take disk space, without writing them.
   * @returns false if the caller has to write them instead.
   */
  tryAllocate?(position: number, length: number): boolean;
  truncate(length: number): Promise<void>;
  /**
   * fdatasync: resolves when the content and length as of the call are durable. Calls may overlap.
   * @throws {DiskError} io. Never retry: a later success would not prove durability.
   */
  sync(): Promise<void>;
  /**
   * Has the effect of `writeSync` and then `sync`, with less work. `bytes` must not change until it resolves.
   * @throws {DiskError} as those two do.
   */
  writeAndSync?(bytes: Uint8Array, position: number): Promise<void>;
  close(): Promise<void>;
}

/**
 * A file without a name, for state that ends with the process. It is never synced. Its calls block the event loop,
 * usually only for a copy to or from the page cache.
 */
export interface ScratchFile {
  /** Fills the buffer from a range that was written. @throws {DiskError} */
  readSync(into: Uint8Array, position: number): void;
  /** @throws {DiskError} after which the range's content is unknown. */
  writeSync(bytes: Uint8Array, position: number): void;
  /** Frees the file's space. */
  close(): void;
}

export interface DiskSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** The free inodes, if the file system has a limited number. */
  readonly freeFiles?: number | undefined;
}

export interface DiskLock {
  release(): Promise<void>;
}

export interface Disk {
  /** Whether files can be memory-mapped and sent with sendfile, which needs the native data path. */
  readonly canMap?: boolean;
  /** How many files and sockets the process may hold open (`ulimit -n`), if known. */
  descriptorLimit?(): number | undefined;
  /** A buffer to read into, whose initial content is arbitrary. Cheaper than a zeroed one. */
  readBuffer?(length: number): Uint8Array;
  /**
   * Opens a file. The mode "read" opens an existing file read-only, and "write" read-write. "create" makes a new
   * file, read-write, whose name is durable once its directory is synced.
   * @throws {DiskError} not-found, exists, too-many-files, no-space, io.
   */
  open(path: string, mode: "read" | "write" | "create"): Promise<DiskFile>;
  /** Creates an empty scratch file on the data directory's file system. @throws {DiskError} */
  openScratch?(): ScratchFile;
  /** Renames a file or directory, replacing `to` if it exists. Durable once both directories are synced. */
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
  /** Names in a directory ("" is the data directory), sorted by code unit. @throws {DiskError} not-found. */
  list(directory: string): Promise<readonly string[]>;
  /**
   * Creates a directory, but not its parents.
   * @throws {DiskError} exists, not-found (the parent).
   */
  makeDirectory(path: string): Promise<void>;
  /**
   * Removes an empty directory.
   * @throws {DiskError} not-empty, not-found.
   */
  removeDirectory(path: string): Promise<void>;
  /** Makes the creations, renames and removals in this directory durable. */
  syncDirectory(path: string): Promise<void>;
  /** When the file was last written, as wall-clock milliseconds. */
  modifiedMs(path: string): Promise<number>;
  space(): Promise<DiskSpace>;
  /**
   * Locks the data directory. The kernel releases the lock on any process exit.
   * @throws {DiskError} locked.
   */
  lock(): Promise<DiskLock>;
}

/** A rejection handler that turns a missing file into undefined. */
export function ignoreMissingFile(error: unknown): undefined {
  if (!(error instanceof DiskError && error.kind === "not-found")) throw error;
}
