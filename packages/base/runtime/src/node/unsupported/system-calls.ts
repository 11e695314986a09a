// The Linux system calls that Node does not offer, through node:ffi (Node 26). Constants are those
// of x86-64 and arm64.

import { builtinModules } from "node:module";
import { getSystemErrorName } from "node:util";
import { isNode } from "../engine.ts";
import { internalsVariable, isDisabled } from "./switch.ts";

export interface SystemCalls {
  readonly pageBytes: number;
  /** Reserves address space. It reads as zeros until mapped, and is freed when the buffer is collected. */
  reserve(length: number): ArrayBuffer;
  /** Maps a file read-only at the start of a reserved buffer. @param position a multiple of `pageBytes`. */
  mapFile(reserved: ArrayBuffer, descriptor: number, position: number, length: number): void;
  /** Replaces the content of a reserved buffer with writable zeros, which cost no memory until written. */
  mapZeros(reserved: ArrayBuffer): void;
  /**
   * Creates an object that tells which of a file's first `length` bytes are in the page cache. The file may be
   * shorter than that. The object costs only address space.
   */
  probe(descriptor: number, length: number): CacheProbe;
  /** Sends bytes that should share a packet with the next ones. @returns the bytes taken, 0 on any error. */
  sendMore(socket: number, bytes: Uint8Array): number;
  /**
   * Sends a range of a file to a socket.
   * @returns the bytes that the socket took, which is 0 at the end of the file; undefined if the socket is full.
   */
  sendfile(socket: number, descriptor: number, position: number, length: number): number | undefined;
  /** Reads from the page cache, without waiting for the disk. @returns the bytes read, 0 on any error. */
  readCached(descriptor: number, into: Uint8Array, position: number): number;
  /** Gives a range of a file its disk blocks, extending the file if needed. @returns false on any error. */
  allocate(descriptor: number, position: number, length: number): boolean;
  /** Returns the allocator's free pages to the kernel, if the C library is glibc. */
  trimHeap(): void;
}

export interface CacheProbe {
  readonly length: number;
  /** Whether all pages of the range are in the page cache. It reads none of them. */
  isCached(position: number, length: number): boolean;
  close(): void;
}

export class SystemCallError extends Error {
  override readonly name = "SystemCallError";
  readonly code: string;

  constructor(call: string, code: string) {
    super(`${call} failed with ${code}`);
    this.code = code;
  }
}

/** The most bytes that one call of `readCached` reads. */
export const cachedReadBytesMax = 16_384;

const protection = { none: 0, read: 1, readWrite: 3 };
const mapShared = 0x01;
const mapFixed = 0x10;
/** The `mmap` flags for zero-filled memory without a file: MAP_PRIVATE, MAP_ANONYMOUS and MAP_NORESERVE. */
const mapAnonymous = 0x4022;
const mapFailed = 2n ** 64n - 1n;
/** The `send` flags MSG_MORE (more bytes follow) and MSG_NOSIGNAL (no SIGPIPE). */
const messageMore = 0xc000;
const eagain = 11;
/** The `preadv2` flag RWF_NOWAIT, with which a read does not wait for the disk. */
const readNoWait = 8;

/** Returns the reason why `loadSystemCalls` is certain to fail, or undefined if it may succeed. This loads nothing. */
export function missingSystemCalls(): string | undefined {
  const { platform, arch, version } = process;
  if (isDisabled("system-calls")) return `${internalsVariable} turns the system calls off`;
  if (platform !== "linux" || (arch !== "x64" && arch !== "arm64")) return `${platform} on ${arch} is not supported`;
  if (!isNode()) return "the native path needs Node itself, not Bun or Deno";
  return builtinModules.includes("node:ffi") ? undefined : `node:ffi is not available in Node ${version}`;
}

let loaded: SystemCalls | undefined;

/**
 * Binds the Linux system calls, which takes a few milliseconds the first time. On failure, `sendMore` and
 * `readCached` return 0 and `allocate` returns false; `reserve`, `mapFile`, `mapZeros`, `probe`, `isCached` and
 * `sendfile` throw `SystemCallError`.
 * @throws if a required call is missing or forbidden.
 */
export function loadSystemCalls(): SystemCalls {
  loaded ??= bindSystemCalls();
  return loaded;
}

function bindSystemCalls(): SystemCalls {
  const missing = missingSystemCalls();
  if (missing !== undefined) throw new Error(missing);
  const ffi = loadWithoutWarning();
  const libc = ffi.dlopen(null, {
    __errno_location: { arguments: [], return: "pointer" },
    fallocate: { arguments: ["int32", "int32", "int64", "int64"], return: "int32" },
    getpagesize: { arguments: [], return: "int32" },
    mmap: { arguments: ["pointer", "uint64", "int32", "int32", "int32", "int64"], return: "pointer" },
    munmap: { arguments: ["pointer", "uint64"], return: "int32" },
    mincore: { arguments: ["pointer", "uint64", "buffer"], return: "int32" },
    send: { arguments: ["int32", "buffer", "uint64", "int32"], return: "int64" },
    sendfile: { arguments: ["int32", "int32", "buffer", "uint64"], return: "int64" },
  }).functions;
  const errnoAddress = libc.__errno_location();
  const pageBytes = libc.getpagesize();
  const failure = (call: string) => new SystemCallError(call, getSystemErrorName(-ffi.getInt32(errnoAddress)));
  const mmap = (address: bigint, length: number, access: number, flags: number, descriptor = -1, position = 0) => {
    const mapped = libc.mmap(address, BigInt(length), access, flags, descriptor, BigInt(position));
    if (mapped === mapFailed) throw failure("mmap");
    return mapped;
  };
  const addresses = new WeakMap<ArrayBuffer, bigint>();
  const collected = new FinalizationRegistry<readonly [bigint, bigint]>((range) => libc.munmap(...range));
  const remap = (reserved: ArrayBuffer, length: number, access: number, flags: number, ...file: number[]) => {
    try {
      mmap(addresses.get(reserved)!, length, access, flags | mapFixed, ...file);
    } catch (error) {
      // A failed MAP_FIXED may leave a hole, which the kernel can then give to other code.
      collected.unregister(reserved);
      throw error;
    }
  };
  const pageStates = Buffer.alloc(4096);
  const sendPosition = Buffer.alloc(8);

  const mincore = (address: bigint, length: number): boolean => {
    for (let done = 0; done < length; done += pageStates.length * pageBytes) {
      const pages = Math.min(pageStates.length, Math.ceil((length - done) / pageBytes));
      if (libc.mincore(address + BigInt(done), BigInt(pages * pageBytes), pageStates) < 0) throw failure("mincore");
      for (let page = 0; page < pages; page++) if ((pageStates[page]! & 1) === 0) return false;
    }
    return true;
  };

  const calls: SystemCalls = {
    pageBytes,
    reserve(length) {
      const address = mmap(0n, length, protection.read, mapAnonymous);
      const reserved = ffi.toArrayBuffer(address, length, false);
      addresses.set(reserved, address);
      collected.register(reserved, [address, BigInt(length)], reserved);
      return reserved;
    },
    mapFile: (reserved, descriptor, position, length) =>
      remap(reserved, length, protection.read, mapShared, descriptor, position),
    mapZeros: (reserved) => remap(reserved, reserved.byteLength, protection.readWrite, mapAnonymous),
    probe(descriptor, fileLength) {
      const address = mmap(0n, fileLength, protection.none, mapShared, descriptor);
      return {
        length: fileLength,
        isCached(position, length) {
          const skip = position % pageBytes;
          return mincore(address + BigInt(position - skip), skip + length);
        },
        close: () => void libc.munmap(address, BigInt(fileLength)),
      };
    },
    sendMore: (socket, bytes) => Math.max(0, Number(libc.send(socket, bytes, BigInt(bytes.length), messageMore))),
    sendfile(socket, descriptor, position, length) {
      sendPosition.writeBigInt64LE(BigInt(position));
      const sent = libc.sendfile(socket, descriptor, sendPosition, BigInt(length));
      if (sent >= 0n) return Number(sent);
      if (ffi.getInt32(errnoAddress) === eagain) return undefined;
      throw failure("sendfile");
    },
    allocate: (descriptor, position, length) => libc.fallocate(descriptor, 0, BigInt(position), BigInt(length)) === 0,
    readCached: bindReadCached(ffi),
    trimHeap: bindTrim(ffi),
  };

  // These calls probe node:ffi, which is experimental, with each type of argument and result.
  // A seccomp filter shows as another error than the one that these arguments cause.
  mincore(addresses.get(calls.reserve(pageBytes))!, pageBytes);
  try {
    calls.sendfile(-1, -1, 0, 1);
    throw new Error("node:ffi did not report the failure of a call");
  } catch (error) {
    if (!(error instanceof SystemCallError) || error.code !== "EBADF") throw error;
  }
  return calls;
}

/** Implements `readCached` with `preadv2`. With an older C library that lacks it, the result always reads 0 bytes. */
function bindReadCached(ffi: typeof import("node:ffi")): SystemCalls["readCached"] {
  try {
    const { preadv2 } = ffi.dlopen(null, {
      preadv2: { arguments: ["int32", "buffer", "int32", "int64", "int32"], return: "int64" },
    }).functions;
    // The call reads into a buffer of its own, because V8 may move the bytes of a small array.
    const scratch = Buffer.alloc(cachedReadBytesMax);
    const vector = Buffer.alloc(16);
    vector.writeBigUInt64LE(ffi.getRawPointer(scratch));
    return (descriptor, into, position) => {
      vector.writeUInt32LE(Math.min(into.length, scratch.length), 8);
      return scratch.copy(
        into,
        0,
        0,
        Math.max(0, Number(preadv2(descriptor, vector, 1, BigInt(position), readNoWait))),
      );
    };
  } catch {
    return () => 0;
  }
}

function bindTrim(ffi: typeof import("node:ffi")): () => void {
  try {
    const { malloc_trim } = ffi.dlopen(null, { malloc_trim: { arguments: ["uint64"], return: "int32" } }).functions;
    return () => void malloc_trim(0n);
  } catch {
    return () => {};
  }
}

/** Loads node:ffi without Node's warning that it is experimental, which would be plain text in the JSON log. */
function loadWithoutWarning(): typeof import("node:ffi") {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return process.getBuiltinModule("node:ffi") as typeof import("node:ffi");
  } finally {
    process.emitWarning = emitWarning;
  }
}
