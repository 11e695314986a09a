// Lets V8 free a fast consumer's buffers in young collections, without flags or forced collections.
//
// V8 starts a full collection when buffers grow 64 MiB past their low point, and a young one when
// the young buffers reach twice its default semi-space size. From Node 24 on that is 64 MiB or
// more, so the full collection comes first and takes half of a consumer's CPU. Ballast is young but
// never freed, so it counts towards the second limit only. Its pages are never touched.

import { Buffer } from "node:buffer";
import process from "node:process";

const mebibyte = 1_048_576;
/** Young buffers at which Node 20 and 22 collect, and other versions do with ballast. */
const collectAtBytes = 32 * mebibyte;
/** Renewing a piece lowers V8's low point by this much. */
const pieceBytes = 4 * mebibyte;
/** A buffer is promoted when it survives two collections, so ballast is renewed far more often. */
const renewAfterBytes = 2 * mebibyte;
/** Ballast is taken or kept when this much is allocated within `busyMsMax`. */
const busyBytes = 64 * mebibyte;
const busyMsMax = 2_000;
const idleMs = 10_000;

/** An ArrayBuffer. Node 20 lacks the method, but needs no ballast. */
interface Piece {
  transfer(length?: number): Piece;
}

export class YoungBallast {
  readonly #pieceCount: number;
  #pieces: Piece[] = [];
  #idleTimer: NodeJS.Timeout | undefined;
  #unrenewedBytes = 0;
  #periodBytes = 0;
  #periodStartMs = performance.now();

  constructor(nodeVersion: string = process.versions.node) {
    this.#pieceCount = (youngBufferBytesMax(nodeVersion) - collectAtBytes) / pieceBytes;
  }

  get heldBytes(): number {
    return this.#pieces.length * pieceBytes;
  }

  /** Reports short-lived buffers. */
  allocated(bytes: number): void {
    this.#unrenewedBytes += bytes;
    if (this.#unrenewedBytes < renewAfterBytes || this.#pieceCount === 0) return;
    this.#periodBytes += this.#unrenewedBytes;
    this.#unrenewedBytes = 0;
    // `transfer` moves the memory to a new, young object without copying it.
    this.#pieces = this.#pieces.map((piece) => piece.transfer());
    if (this.#periodBytes < busyBytes) return;
    const nowMs = performance.now();
    if (nowMs - this.#periodStartMs <= busyMsMax) this.#hold();
    this.#periodBytes = 0;
    this.#periodStartMs = nowMs;
  }

  #hold(): void {
    while (this.#pieces.length < this.#pieceCount)
      this.#pieces.push(Buffer.allocUnsafeSlow(pieceBytes).buffer as unknown as Piece);
    clearTimeout(this.#idleTimer);
    this.#idleTimer = setTimeout(() => {
      for (const piece of this.#pieces.splice(0)) piece.transfer(0);
    }, idleMs).unref();
  }
}

/** Twice V8's default semi-space size, which flags do not change. See `Heap::AllocateExternalBackingStore`. */
function youngBufferBytesMax(nodeVersion: string): number {
  const major = Number.parseInt(nodeVersion, 10);
  if (major < 24) return 32 * mebibyte;
  return (major < 26 ? 128 : 64) * mebibyte;
}

/** One for all clients of a thread, since they share its heap. */
export const youngBallast: YoungBallast = /* @__PURE__ */ new YoungBallast();
