// Lets V8 free a fast consumer's buffers in young collections, without flags or forced collections.
//
// V8 starts a full collection when buffers have grown past their lowest total since the last one by
// 64 MiB, or by the old generation's headroom, which in a small heap is 8 MiB. It starts a young
// collection only when the young buffers reach 32 to 128 MiB. So full collections come first, and take
// half of a consumer's CPU. *Padding* is a set of buffers that stay young and alive, so they bring only
// the young collection closer. Their pages are never touched.

import { Buffer } from "node:buffer";
import process from "node:process";
import { isNode } from "../engine.ts";
import { isDisabled } from "./switch.ts";

const mebibyte = 1_048_576;
/**
 * A `transfer` subtracts its piece before it adds it again, which lowers that lowest total. With pieces of 8 MiB that
 * used up a small heap's headroom, and full collections came back.
 */
const pieceBytes = 2 * mebibyte;
/** The bytes of new buffers after which V8 is made to run a young collection, while the caller holds few buffers. */
const earlyBytes = 8 * mebibyte;
/**
 * The bytes of new buffers after which V8 is made to run a young collection, while the caller holds more than
 * `earlyBytes`. It is higher since a buffer that survives two collections is promoted. On Node 22 that is V8's own
 * limit, so no padding is left.
 */
const lateBytes = 32 * mebibyte;
/** The consumed bytes after which the padding is renewed. It must be young again between any two collections. */
const renewAfterBytes = mebibyte / 2;
/** The padding is allocated or kept when this many bytes are consumed within `busyMsMax`. */
const periodBytes = 64 * mebibyte;
const busyMsMax = 2_000;
/** The padding is freed after this long without such a period. */
const idleMs = 10_000;

/** One buffer of the padding: an ArrayBuffer with `transfer`, which Node has from version 22 on. */
interface Piece {
  transfer(length?: number): Piece;
}

export class YoungPadding {
  readonly #limitBytes: number | undefined;
  readonly #pieces: Piece[] = [];
  /** How many pieces are kept young. The others are left to be promoted, and then have no effect. */
  #youngCount = 0;
  #idleTimer: NodeJS.Timeout | undefined;
  #unrenewedBytes = 0;
  /** `crowdedBytes` are those consumed while the caller held more than `earlyBytes`. */
  #period = { startMs: performance.now(), bytes: 0, crowdedBytes: 0 };

  constructor(nodeVersion: string = process.versions.node) {
    this.#limitBytes = youngBufferBytesMax(nodeVersion);
  }

  get youngBytes(): number {
    return this.#youngCount * pieceBytes;
  }

  /**
   * Reports bytes of buffers that will soon be garbage, so that V8 is made to free them in a young collection.
   * @param aliveBytes the buffers that the caller holds, including these.
   */
  consumed(bytes: number, aliveBytes: number): void {
    if (this.#limitBytes === undefined) return;
    const period = this.#period;
    period.bytes += bytes;
    if (aliveBytes > earlyBytes) period.crowdedBytes += bytes;
    if (period.bytes >= periodBytes) {
      const nowMs = performance.now();
      const collectAtBytes = period.crowdedBytes * 2 > period.bytes ? lateBytes : earlyBytes;
      if (nowMs - period.startMs <= busyMsMax) this.#hold(this.#limitBytes - collectAtBytes);
      this.#period = { startMs: nowMs, bytes: 0, crowdedBytes: 0 };
    }
    this.#unrenewedBytes += bytes;
    if (this.#unrenewedBytes >= renewAfterBytes && this.#youngCount > 0) this.#renew();
  }

  #hold(bytes: number): void {
    this.#youngCount = bytes / pieceBytes;
    while (this.#pieces.length < this.#youngCount) this.#pieces.push(newPiece());
    clearTimeout(this.#idleTimer);
    this.#idleTimer = setTimeout(() => {
      this.#youngCount = 0;
      for (const piece of this.#pieces.splice(0)) piece.transfer(0);
    }, idleMs).unref();
  }

  /**
   * Keeps the padding buffers in V8's young generation: `transfer` moves each one's memory to a new object without
   * copying it.
   */
  #renew(): void {
    this.#unrenewedBytes = 0;
    for (let at = 0; at < this.#youngCount; at++) this.#pieces[at] = this.#pieces[at]!.transfer();
  }
}

function newPiece(): Piece {
  return Buffer.allocUnsafeSlow(pieceBytes).buffer as unknown as Piece;
}

/**
 * Returns the bytes of young buffers at which V8 starts a young collection. That is twice its default semi-space
 * size, which flags do not change (`Heap::AllocateExternalBackingStore`). Undefined where buffers cannot be
 * transferred, the limit is not known, or padding is turned off.
 */
function youngBufferBytesMax(nodeVersion: string): number | undefined {
  const major = Number.parseInt(nodeVersion, 10);
  if (major < 22 || major > 26 || !isNode() || isDisabled("young-padding")) return undefined;
  if (major < 24) return 32 * mebibyte;
  return (major < 26 ? 128 : 64) * mebibyte;
}

let shared: YoungPadding | undefined;

/**
 * Reports bytes that will soon be garbage, so that V8 frees them in a young collection; see
 * `YoungPadding.consumed`. All clients of a thread use one `YoungPadding`, since they share its heap.
 */
export function reportConsumed(bytes: number, aliveBytes: number): void {
  shared ??= new YoungPadding();
  shared.consumed(bytes, aliveBytes);
}
