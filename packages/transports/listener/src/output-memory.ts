// Joins the frames of one event loop turn into few chunks, and counts the memory that unfinished writes keep
// alive.

import { isSameList } from "@varve/model";
import { Allowance, releaseAll, slabs } from "@varve/runtime";
import { nodeOutputBytesMax } from "./limits.ts";

/** The largest frame that is copied into a joined write. Larger ones are written without a copy. */
const copiedFrameBytesMax = 8_192;
/** Small writes of all connections are cut from blocks of this size, which saves an allocation each. */
const blockBytes = 65_536;
/** What a queued write costs besides its bytes. */
export const writeOverheadBytes = 256;

export class OutputMemory {
  readonly #bytes: Allowance;
  /** How many queued writes refer to each buffer, so that one which many connections send counts once. */
  readonly #references = new Map<ArrayBufferLike, number>();
  #block = new Uint8Array(0);
  #blockUsed = 0;
  #lastFrames: readonly Uint8Array[] = [];
  #lastChunks: readonly Uint8Array[] = [];
  /**
   * The pooled buffers among the chunks of the last joined write, which is cached for other connections. The cache
   * holds one reference to each, and every socket retains its own.
   */
  readonly #lastSlabs: Uint8Array[] = [];

  constructor(bytes: Allowance = new Allowance(nodeOutputBytesMax)) {
    this.#bytes = bytes;
  }

  /** The limit on all queued output, above which the host closes the slowest readers. */
  get bytesMax(): number {
    return this.#bytes.max;
  }

  get heldBytes(): number {
    return this.#bytes.held;
  }

  /**
   * Joins frames into the chunks of one write. Subscribers that get the same frames share the result. Pass it to
   * `release` once it is written.
   * @param isBacklogged whether the write will wait, and so must not pin a shared block.
   */
  join(frames: readonly Uint8Array[], isBacklogged: boolean): readonly Uint8Array[] {
    if (!isBacklogged && !isSameList(frames, this.#lastFrames)) {
      this.#releaseSlabs();
      this.#lastFrames = frames;
      this.#lastChunks = this.#join(frames, false);
    }
    const chunks = isBacklogged ? this.#join(frames, true) : this.#lastChunks;
    this.#bytes.held += writeOverheadBytes;
    for (const { buffer } of chunks) {
      const references = this.#references.get(buffer) ?? 0;
      if (references === 0) this.#bytes.held += buffer.byteLength;
      this.#references.set(buffer, references + 1);
    }
    return chunks;
  }

  release(chunks: readonly Uint8Array[]): void {
    this.#bytes.held -= writeOverheadBytes;
    for (const { buffer } of chunks) {
      const references = this.#references.get(buffer) ?? 1;
      if (references > 1) this.#references.set(buffer, references - 1);
      else if (this.#references.delete(buffer)) this.#bytes.held -= buffer.byteLength;
    }
  }

  /** Drops the cache of the last joined frames, which may be large, at the end of an event loop turn. */
  endTurn(): void {
    this.#lastFrames = [];
    this.#lastChunks = [];
    this.#releaseSlabs();
  }

  #releaseSlabs(): void {
    if (this.#lastSlabs.length > 0) releaseAll(this.#lastSlabs.splice(0));
  }

  #join(frames: readonly Uint8Array[], isBacklogged: boolean): Uint8Array[] {
    const chunks: Uint8Array[] = [];
    let first = 0;
    let runBytes = 0;
    for (let at = 0; at <= frames.length; at += 1) {
      const frame = frames[at];
      if (frame !== undefined && frame.length <= copiedFrameBytesMax) {
        runBytes += frame.length;
        continue;
      }
      if (runBytes > 0) {
        const run = isBacklogged ? new Uint8Array(runBytes) : this.#allocate(runBytes);
        for (let offset = 0; first < at; first += 1) {
          const small = frames[first] as Uint8Array;
          run.set(small, offset);
          offset += small.length;
        }
        chunks.push(run);
      }
      if (frame !== undefined) chunks.push(frame);
      first = at + 1;
      runBytes = 0;
    }
    return chunks;
  }

  #allocate(bytes: number): Uint8Array {
    if (bytes > blockBytes / 4) {
      const slab = slabs.take(bytes);
      this.#lastSlabs.push(slab);
      return slab;
    }
    if (this.#blockUsed + bytes > this.#block.length) {
      this.#block = new Uint8Array(blockBytes);
      this.#blockUsed = 0;
    }
    this.#blockUsed += bytes;
    return this.#block.subarray(this.#blockUsed - bytes, this.#blockUsed);
  }
}
