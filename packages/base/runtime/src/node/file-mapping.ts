// A leased view of a file range. It refers to the file only briefly: if it is still held after
// `mappedMsMax`, or when the file closes, a verified copy replaces it at the same address. So a
// stalled reader pins neither file nor descriptor, and never waits for a page that has been evicted.

import type { CachedPages, DiskFile } from "../disk.ts";
import { lease, release } from "../leases.ts";
import { markMapped } from "../mappings.ts";
import { slabs } from "../slab-pool.ts";
import type { DataPath } from "./data-path.ts";
import { SystemCallError, type SystemCalls } from "./system-calls.ts";

const mappedMsMax = 500;
/** `sendTo` checks the page cache again for a mapping that is older. */
const cachedMsMax = 5;
/** Of each size. */
const spareBuffersMax = 32;
/** How sendfile reports that the kernel, a filter or the file system does not support it. */
const unsupportedCodes = new Set(["EINVAL", "ENOSYS", "ENOTSUP", "EPERM", "EACCES"]);

/**
 * Reserved address ranges by size. They are reused because V8 counts each new buffer as allocated
 * memory, and would collect garbage for it.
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
 * - a number: the bytes that the socket took, possibly none.
 * - `evicted`: call `detach` first.
 * - `write`: send the bytes with an ordinary write.
 * - `failed`: the connection is lost, or the bytes are.
 */
export type SendResult = number | "evicted" | "write" | "failed";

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
  #detaching: Promise<void> | undefined;
  readonly #mappedAtMs = performance.now();

  /** The caller has just found the range in the page cache. See `CachedPages.map`. */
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
    calls.mapFile(buffer, source.descriptor, position - skip, skip + length);
    this.bytes = new Uint8Array(buffer, skip, length);
    this.#calls = calls;
    this.#source = source;
    this.#start = position - skip;
    this.#verify = verify;
    this.#timer = setTimeout(() => void this.detach(), mappedMsMax).unref();
    source.attached.add(this);
    mappings.set(buffer, this);
    markMapped(buffer);
    lease(buffer, () => this.#free());
  }

  /** Sends what precedes this mapping's bytes. @returns the bytes that the socket took. */
  sendPrefix(socket: number, prefix: Uint8Array): number {
    return this.#calls.sendMore(socket, prefix);
  }

  /** Sends as much of `part`, a view of this mapping, as the socket takes without blocking. */
  sendTo(socket: number, part: Uint8Array): SendResult {
    if (this.#state !== "attached") return this.#state === "detached" ? "write" : "failed";
    const { file, descriptor, dataPath } = this.#source;
    const position = this.#start + part.byteOffset;
    if (this.#detaching !== undefined) return "evicted";
    if (performance.now() - this.#mappedAtMs > cachedMsMax && !file.has(position, part.length)) return "evicted";
    try {
      const sent = this.#calls.sendfile(socket, descriptor, position, part.length);
      // Another process has truncated the file.
      return sent === 0 ? "failed" : (sent ?? 0);
    } catch (error) {
      if (!(error instanceof SystemCallError)) throw error;
      if (!unsupportedCodes.has(error.code)) return "failed";
      dataPath.fallBack(error);
      return "write";
    }
  }

  /** Replaces the mapping with a copy. If the bytes are unreadable or corrupt by now, they become zeros. */
  detach(): Promise<void> {
    this.#detaching ??= this.#copy();
    return this.#detaching;
  }

  async #copy(): Promise<void> {
    const { bytes } = this;
    const copy = slabs.take(bytes.length);
    const bytesRead = await this.#source.file.read(copy, this.#start + bytes.byteOffset).catch(() => 0);
    if (this.#state === "attached") {
      const isIntact = this.#verify(copy.subarray(0, bytesRead)) && bytesRead === bytes.length;
      if (this.#unmap(isIntact ? "detached" : "lost") && isIntact) bytes.set(copy);
    }
    release(copy);
  }

  /** @returns false if the address range is no longer usable. */
  #unmap(state: "detached" | "lost" | "freed"): boolean {
    this.#state = state;
    clearTimeout(this.#timer);
    this.#source.attached.delete(this);
    try {
      this.#calls.mapZeros(this.bytes.buffer);
      return true;
    } catch (error) {
      if (!(error instanceof SystemCallError)) throw error;
      this.#source.dataPath.fallBack(error);
      this.#state = "lost";
      return false;
    }
  }

  #free(): void {
    const { buffer } = this.bytes;
    mappings.delete(buffer);
    if (!this.#unmap("freed")) return;
    const spares = spareBuffers.get(buffer.byteLength) ?? [];
    spareBuffers.set(buffer.byteLength, spares);
    if (spares.length < spareBuffersMax) spares.push(buffer);
  }
}
