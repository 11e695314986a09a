// CRC-32C and compression codecs for Node. Native packages load on first use. See
// docs/decisions/0003-codecs.md for the choice of libraries.

import { createRequire } from "node:module";
import { basename } from "node:path";
import {
  constants,
  createGunzip,
  createZstdDecompress,
  gunzipSync,
  gzipSync,
  inflateSync,
  type ZlibOptions,
  type ZstdOptions,
  zstdCompressSync,
  zstdDecompressSync,
} from "node:zlib";
import { ClusterError, type Compression, crc32cInScript, DecompressionError, plainView } from "@varve/model";
import { type Fold, foldedBytesMin, loadFold } from "./crc32c-fold.ts";
import { bundlePaths, nativeCodeHint } from "./engine.ts";
import { gzipBytesBound } from "./gzip-size.ts";
import { decodeBlock, lz4BytesBound, lz4Pieces } from "./lz4-frame.ts";
import { compressXerial, snappyBytesBound, snappyPieces } from "./snappy-blocks.ts";
import { hasZlibPieces, zlibPieces } from "./unsupported/zlib-pieces.ts";
import { zstdBytesBound, zstdWindowLogMax } from "./zstd-size.ts";

/** The largest output of one snappy block, which cannot be decompressed in parts. */
const snappyBlockBytesMax = 67_108_864;
/** The limit on gzip and zstd data where Node cannot decompress it in pieces. Produce accepts a quarter of it. */
const wholeBytesMax = 268_435_456;
const wholePieceBytes = 1_048_576;
const bytesBounds = { gzip: gzipBytesBound, snappy: snappyBytesBound, lz4: lz4BytesBound, zstd: zstdBytesBound };

export const nodeCompression: Required<Compression> = {
  crc32c(bytes) {
    loadedCrc32c ??= loadCrc32c();
    if (bytes.length < foldedBytesMin) return loadedCrc32c(bytes);
    loadedFold ??= loadFoldIfAvailable();
    return loadedCrc32c(loadedFold(bytes));
  },

  compress(codec, bytes) {
    switch (codec) {
      case "gzip":
        return plainView(gzipSync(bytes));
      case "snappy":
        return compressXerial(bytes, (block) => snappy().compressSync(block, snappyOptions));
      case "lz4":
        return plainView(lz4().compressFrameSync(asBuffer(bytes)));
      case "zstd":
        assertZstd();
        return plainView(zstdCompressSync(bytes));
    }
  },

  decompress(codec, bytes, outputBytesMax) {
    switch (codec) {
      case "gzip":
        return inflate("gzip", gunzipSync, bytes, { maxOutputLength: outputBytesMax });
      case "snappy":
      case "lz4":
        return concat(blockPieces(codec, bytes, outputBytesMax), outputBytesMax);
      case "zstd":
        assertZstd();
        return inflate("zstd", zstdDecompressSync, bytes, { ...zstdOptions(), maxOutputLength: outputBytesMax });
    }
  },

  decompressBlock(codec, bytes, outputBytesMax) {
    if (codec === "zlib")
      return inflate(codec, inflateSync, bytes, {
        finishFlush: constants.Z_SYNC_FLUSH,
        maxOutputLength: outputBytesMax,
      });
    const { uncompressSync } = lz4();
    return plainView(decodeBlock({ bytes, outputBytesMax }, (block) => uncompressSync(block)));
  },

  *decompressInPieces(codec, bytes) {
    if (codec === "zstd") assertZstd();
    const bound = bytesBounds[codec](bytes);
    const pieces =
      codec === "gzip" || codec === "zstd"
        ? streamPieces(codec, bytes, bound)
        : blockPieces(codec, bytes, snappyBlockBytesMax);
    let length = 0;
    for (const piece of pieces) {
      length += piece.length;
      if (length > bound) throw exceedsBound(codec, bound);
      yield plainView(piece);
    }
  },

  decompressedBytesBound: (codec, bytes) => bytesBounds[codec](bytes),
};

function zstdOptions(): ZstdOptions {
  return { params: { [constants.ZSTD_d_windowLogMax]: zstdWindowLogMax } };
}

function exceedsBound(codec: string, bound: number): DecompressionError {
  return new DecompressionError("damaged", `${codec}: it holds more than the ${bound} bytes that it declares`);
}

/**
 * Decompresses gzip or zstd data in pieces.
 * @param bound the most output that the data declares.
 */
function* streamPieces(codec: "gzip" | "zstd", bytes: Uint8Array, bound: number): Iterable<Uint8Array> {
  const createStream = () => (codec === "gzip" ? createGunzip() : createZstdDecompress(zstdOptions()));
  if (hasZlibPieces()) return yield* zlibPieces(codec, createStream, bytes);
  let whole: Uint8Array;
  try {
    whole = nodeCompression.decompress(codec, bytes, Math.min(bound, wholeBytesMax));
  } catch (error) {
    const isTooLarge = error instanceof DecompressionError && error.kind === "too-large";
    throw isTooLarge && bound <= wholeBytesMax ? exceedsBound(codec, bound) : error;
  }
  // Copies, so that a record that a reader keeps does not pin the whole output.
  for (let at = 0; at < whole.length; at += wholePieceBytes) yield whole.slice(at, at + wholePieceBytes);
}

/**
 * Decompresses snappy or LZ4 data block by block. The library is loaded outside the callback, whose errors count
 * as corruption.
 */
function blockPieces(codec: "snappy" | "lz4", bytes: Uint8Array, blockBytesMax: number): Iterable<Uint8Array> {
  if (codec === "lz4") {
    const { uncompressSync } = lz4();
    return lz4Pieces(bytes, (block) => uncompressSync(block));
  }
  const { uncompressSync } = snappy();
  return snappyPieces(bytes, blockBytesMax, (block) => uncompressSync(block, snappyOptions) as Buffer);
}

function concat(pieces: Iterable<Uint8Array>, bytesMax: number): Uint8Array {
  const parts: Uint8Array[] = [];
  let length = 0;
  for (const piece of pieces) {
    length += piece.length;
    if (length > bytesMax) throw new DecompressionError("too-large", `more than ${bytesMax} bytes`);
    parts.push(piece);
  }
  return plainView(parts.length === 1 ? parts[0]! : Buffer.concat(parts));
}

/** The result of zlib's synchronous functions with `info: true`, which Node's types omit. */
interface Inflated {
  readonly buffer: Buffer;
  readonly engine: { readonly bytesWritten: number };
}

function inflate<Options extends (ZlibOptions | ZstdOptions) & { readonly maxOutputLength: number }>(
  codec: string,
  decompress: (bytes: Uint8Array, options: Options) => unknown,
  bytes: Uint8Array,
  options: Options,
): Uint8Array {
  let inflated: Inflated;
  try {
    // zlib rejects a limit of 0. The length check below catches the extra byte.
    inflated = decompress(bytes, {
      ...options,
      maxOutputLength: Math.max(1, options.maxOutputLength),
      info: true,
    }) as Inflated;
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code === "ERR_BUFFER_TOO_LARGE") {
      throw new DecompressionError("too-large", `${codec}: more than ${options.maxOutputLength} bytes`, { cause });
    }
    throw new DecompressionError("damaged", `${codec}: ${message}`, { cause });
  }
  if (inflated.buffer.length > options.maxOutputLength) {
    throw new DecompressionError("too-large", `${codec}: more than ${options.maxOutputLength} bytes`);
  }
  // zlib silently ignores trailing bytes.
  const left = bytes.length - inflated.engine.bytesWritten;
  if (left > 0) throw new DecompressionError("damaged", `${codec}: ${left} trailing bytes`);
  return plainView(inflated.buffer);
}

// Otherwise snappy returns external memory, which costs several times more to free than a copy.
const snappyOptions = { copyOutputData: true };

type Snappy = typeof import("snappy");
type Lz4 = typeof import("lz4-napi");
let loadedCrc32c: Compression["crc32c"] | undefined;
let loadedFold: Fold | undefined;
let loadedSnappy: Snappy | undefined;
let loadedLz4: Lz4 | undefined;

/**
 * Loads the native CRC-32C, or falls back on a portable one. Native code is missing in a bundle without
 * node_modules, and on platforms without a prebuilt binary.
 */
function loadCrc32c(): Compression["crc32c"] {
  try {
    return (createRequire(import.meta.url)("@node-rs/crc32") as typeof import("@node-rs/crc32")).crc32c;
  } catch {
    return crc32cInScript;
  }
}

/**
 * Loads the WebAssembly routine that speeds up CRC-32C, or a no-op if that fails, as under `--jitless` or a tight
 * limit on address space.
 */
function loadFoldIfAvailable(): Fold {
  try {
    return loadFold();
  } catch {
    return (bytes) => bytes;
  }
}

function loadCodec<Library>(codec: string, name: string, load: (require: NodeJS.Require) => Library): Library {
  const program = process.argv[1] ?? process.execPath;
  let cause: unknown;
  for (const from of [undefined, ...bundlePaths()]) {
    try {
      // The packaging rewrites the first call, in exactly this form, for bundles that lack the module's URL.
      return load(from === undefined ? createRequire(import.meta.url) : createRequire(from));
    } catch (error) {
      cause ??= error;
    }
  }
  const [reason] = (cause as Error).message.split(/\n|\. /);
  const message =
    `${codec} needs a native package that the program ${basename(program)} could not load on ${process.platform} ${process.arch}; ` +
    `${nativeCodeHint()}run \`npm install --include=optional ${name}\` where that client or broker is installed, or use gzip (${reason})`;
  throw new ClusterError("UNSUPPORTED_COMPRESSION_TYPE", message, { cause });
}

/** Throws if this version of Node has no zstd. In the CommonJS packages, the missing import is then undefined. */
function assertZstd(): void {
  if (typeof zstdCompressSync === "function") return;
  throw new ClusterError(
    "UNSUPPORTED_COMPRESSION_TYPE",
    `zstd needs Node 22.15 or newer, and this is Node ${process.versions.node}`,
  );
}

function snappy(): Snappy {
  loadedSnappy ??= loadCodec<Snappy>("snappy", "snappy", (require) => require("snappy"));
  return loadedSnappy;
}

function lz4(): Lz4 {
  loadedLz4 ??= loadCodec<Lz4>("lz4", "lz4-napi", (require) => require("lz4-napi"));
  return loadedLz4;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
