// A leased view of a file range. Its address range is only reserved until `loadMapped`, because
// mapping and unmapping cost a quarter of a read.
//
// It refers to the file only briefly: if it is still held after `mappedMsMax`, or when the file
// closes, it gets a verified copy of the range. So a stalled reader pins neither file nor
// descriptor, and never waits for a page that has been evicted.

import { readSync } from "node:fs";
import type { CachedPages, DiskFile } from "../disk.ts";
import { lease, release } from "../leases.ts";
import { markMapped } from "../mappings.ts";
import { slabs } from "../slab-pool.ts";
import type { DataPath } from "./data-path.ts";
import { SystemCallError, type SystemCalls } from "./unsupported/system-calls.ts";

const mappedMsMax = 500;
/** The age after which a file mapping's range is looked up in the page cache again before it is used. */
const cachedMsMax = 5;
/** The most unused ranges of virtual address space, of each size, that are kept for later file mappings. */
const spareBuffersMax = 32;
/** How sendfile reports that the kernel, a filter or the file system does not support it. */
const unsupportedCodes = new Set(["EINVAL", "ENOSYS", "ENOTSUP", "EPERM", "EACCES"]);

/**
 * The unused ranges of virtual address space for file mappings, by size. They are reused because V8 counts each
 * new buffer as allocated memory, and would collect garbage for it.
 */
const spareBuffers = new Map<number, ArrayBuffer[]>();
const mappings = new WeakMap<ArrayBufferLike, FileMapping>();

export interface MappingSource {
  readonly file: Pick<DiskFile, "read"> & Pick<CachedPages, "has">;
  readonly descriptor: number;
  readonly dataPath: DataPath;
  /** The mappings that still refer to the file. */
  readonly attached: Set<FileMapping>;
}

/**
 * The result of sending or copying a mapped range. A number counts the bytes that were taken from the file,
 * possibly none. "evicted" means that `detach` must be called first, "detached" that the view is ordinary memory
 * now, and "failed" that the connection or the bytes are lost.
 */
export type TransferResult = number | "evicted" | "detached" | "failed";

export function mappingOf(bytes: Uint8Array): FileMapping | undefined {
  return mappings.get(bytes.buffer);
}

export class FileMapping {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly #calls: SystemCalls;
  readonly #source: MappingSource;
  /** The file position of the buffer's first byte. */
  readonly #start: number;
  readonly #verify: (bytes: Uint8Array) => boolean;
  readonly #timer: NodeJS.Timeout;
  #state: "attached" | "detached" | "lost" | "freed" = "attached";
  /** Whether the buffer holds anything but zeros. */
  #hasContent = false;
  #detaching: Promise<void> | undefined;
  readonly #mappedAtMs = performance.now();

  /** Reserves a view for a file range that the caller has just found in the page cache. See `CachedPages.map`. */
  constructor(
    calls: SystemCalls,
    source: MappingSource,
    position: number,
    length: number,
    verify: (bytes: Uint8Array) => boolean,
  ) {
    const skip = position % calls.pageBytes;
    const size = Math.max(calls.pageBytes, 2 ** Math.ceil(Math.log2(skip + length)));
    const buffer = spareBuffers.get(size)?.pop() ?? calls.reserve(size);
    this.bytes = new Uint8Array(buffer, skip, length);
    this.#calls = calls;
    this.#source = source;
    this.#start = position - skip;
    this.#verify = verify;
    this.#timer = setTimeout(() => void this.detach(), mappedMsMax).unref();
    source.attached.add(this);
    mappings.set(buffer, this);
    markMapped(buffer, () => this.#load());
    lease(buffer, () => this.#free());
  }

  /**
   * Sends to the socket the bytes that go before the mapped range, such as a frame header.
   * @returns the bytes that the socket took.
   */
  sendPrefix(socket: number, prefix: Uint8Array): number {
    return this.#calls.sendMore(socket, prefix);
  }

  /** Sends as much of `part`, a view of this mapping, as the socket takes without blocking. */
  sendTo(socket: number, part: Uint8Array): TransferResult {
    const obstacle = this.#obstacleTo(part);
    if (obstacle !== undefined) return obstacle;
    const { descriptor, dataPath } = this.#source;
    try {
      const sent = this.#calls.sendfile(socket, descriptor, this.#start + part.byteOffset, part.length);
      // Another process has truncated the file.
      return sent === 0 ? "failed" : (sent ?? 0);
    } catch (error) {
      if (!(error instanceof SystemCallError)) throw error;
      if (!unsupportedCodes.has(error.code)) return "failed";
      dataPath.fallBack(error);
      return "evicted";
    }
  }

  /** Reads all of `part`, a view of this mapping, from the page cache into the start of `target`. */
  copyTo(target: Uint8Array, part: Uint8Array): TransferResult {
    const obstacle = this.#obstacleTo(part);
    if (obstacle !== undefined) return obstacle;
    try {
      const bytesRead = readSync(this.#source.descriptor, target, 0, part.length, this.#start + part.byteOffset);
      return bytesRead === part.length ? bytesRead : "failed";
    } catch {
      // The client's next fetch reads the file again, and reports the error.
      return "failed";
    }
  }

  /** Replaces the mapping with a copy. If the bytes are unreadable or corrupt by now, they become zeros. */
  detach(): Promise<void> {
    this.#detaching ??= this.#copy();
    return this.#detaching;
  }

  /** Returns the reason why `part` cannot be sent or copied from the mapped file; undefined if it can. */
  #obstacleTo(part: Uint8Array): Exclude<TransferResult, number> | undefined {
    if (this.#state !== "attached") return this.#state === "detached" ? "detached" : "failed";
    if (this.#detaching !== undefined) return "evicted";
    const isRecent = performance.now() - this.#mappedAtMs <= cachedMsMax;
    return isRecent || this.#source.file.has(this.#start + part.byteOffset, part.length) ? undefined : "evicted";
  }

  #load(): boolean {
    if (this.#state !== "attached" || this.#hasContent) return this.#state === "attached" || this.#state === "detached";
    const { buffer, byteOffset, length } = this.bytes;
    return this.#remap(() => this.#calls.mapFile(buffer, this.#source.descriptor, this.#start, byteOffset + length));
  }

  async #copy(): Promise<void> {
    const { bytes } = this;
    const copy = slabs.take(bytes.length);
    const bytesRead = await this.#source.file.read(copy, this.#start + bytes.byteOffset).catch(() => 0);
    if (this.#state === "attached") {
      const isIntact = this.#verify(copy.subarray(0, bytesRead)) && bytesRead === bytes.length;
      this.#leaveFile(isIntact ? "detached" : "lost");
      if (this.#remap(() => this.#calls.mapZeros(bytes.buffer)) && isIntact) bytes.set(copy);
    }
    release(copy);
  }

  #leaveFile(state: "detached" | "lost" | "freed"): void {
    this.#state = state;
    clearTimeout(this.#timer);
    this.#source.attached.delete(this);
  }

  /**
   * Runs a system call that remaps the buffer.
   * @returns false if its address range is no longer usable.
   */
  #remap(map: () => void): boolean {
    this.#hasContent = true;
    try {
      map();
      return true;
    } catch (error) {
      if (!(error instanceof SystemCallError)) throw error;
      this.#source.dataPath.fallBack(error);
      this.#leaveFile("lost");
      return false;
    }
  }

  #free(): void {
    const { buffer } = this.bytes;
    mappings.delete(buffer);
    // After a failed call, the address range may belong to other code.
    const isLost = this.#state === "lost";
    this.#leaveFile("freed");
    if (isLost || (this.#hasContent && !this.#remap(() => this.#calls.mapZeros(buffer)))) return;
    const spares = spareBuffers.get(buffer.byteLength) ?? [];
    spareBuffers.set(buffer.byteLength, spares);
    if (spares.length < spareBuffersMax) spares.push(buffer);
  }
}
