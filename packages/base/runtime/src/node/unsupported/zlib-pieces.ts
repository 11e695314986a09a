// Decompresses gzip and zstd piece by piece, synchronously. Node's public functions return either the
// whole output or a stream on the thread pool, which synchronous iterators cannot use. So this
// drives the stream's native handle, as Node's own synchronous functions do.

import type { Transform } from "node:stream";
import { createGunzip, gzipSync } from "node:zlib";
import { DecompressionError } from "@varve/model";
import { isDisabled } from "./switch.ts";

const pieceBytes = 262_144;

interface ZlibInternals {
  readonly _handle: {
    writeSync(
      flush: number,
      input: Uint8Array,
      at: number,
      length: number,
      output: Uint8Array,
      outputAt: number,
      free: number,
    ): void;
  };
  /** Unused output bytes and unused input bytes of the last write. */
  readonly _writeState: Uint32Array;
  readonly _finishFlushFlag: number;
}

let isWorking: boolean | undefined;

/** Whether `zlibPieces` may be called. The first call decompresses a gzip sample with it. */
export function hasZlibPieces(): boolean {
  isWorking ??= !isDisabled("zlib-pieces") && probe();
  return isWorking;
}

function probe(): boolean {
  try {
    // A second piece would be wrong, and no third one is requested, so a changed Node cannot make this loop.
    const [piece, second] = zlibPieces("gzip", createGunzip, gzipSync(Uint8Array.of(1, 2, 3)));
    return piece?.join() === "1,2,3" && second === undefined;
  } catch {
    return false;
  }
}

/**
 * Yields the decompressed content of gzip or zstd `bytes`, in pieces of up to 256 KiB.
 * @throws {DecompressionError} on corrupt input or trailing bytes.
 */
export function* zlibPieces(
  codec: string,
  createStream: () => Transform,
  bytes: Uint8Array,
): Generator<Uint8Array, void> {
  // The error is read from `errored`, before the event is emitted.
  const stream = createStream().on("error", () => {});
  const { _handle: handle, _writeState: state, _finishFlushFlag: flush } = stream as unknown as ZlibInternals;
  try {
    let left = bytes.length;
    for (let free = 0; free === 0;) {
      const piece = new Uint8Array(pieceBytes);
      handle.writeSync(flush, bytes, bytes.length - left, left, piece, 0, piece.length);
      const cause = stream.errored;
      if (cause) throw new DecompressionError("damaged", `${codec}: ${cause.message}`, { cause });
      free = state[0]!;
      left = state[1]!;
      yield piece.subarray(0, piece.length - free);
    }
    if (left > 0) throw new DecompressionError("damaged", `${codec}: ${left} trailing bytes`);
  } finally {
    stream.destroy();
  }
}
