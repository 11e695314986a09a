// Writes big-endian primitives into chunks for a vectored write.

import { PrimitiveWriter } from "@varve/model";

const blockBytes = 8192;
/** Shorter byte arrays are cheaper to copy than to write as a chunk of their own. */
const referencedBytesMin = 1024;

// Allocating a buffer costs more than encoding a small response, so each writer continues in the
// unused rest of the previous writer's block.
const noBlock: Uint8Array = new Uint8Array(0);
let spareBlock = noBlock;

export class Writer extends PrimitiveWriter {
  readonly #chunks: Uint8Array[] = [];

  constructor() {
    super(spareBlock);
    spareBlock = noBlock;
  }

  /** `bytes` must not change until the chunks have been sent. */
  override raw(bytes: Uint8Array): void {
    if (bytes.length < referencedBytesMin) {
      super.raw(bytes);
      return;
    }
    this.#endChunk();
    this.#chunks.push(bytes);
  }

  /** The writer must not be used afterwards. */
  finish(): readonly Uint8Array[] {
    this.#endChunk();
    spareBlock = this.block;
    return this.#chunks;
  }

  protected grow(): void {
    this.#endChunk();
    this.block = new Uint8Array(blockBytes);
  }

  #endChunk(): void {
    if (this.at === 0) return;
    this.#chunks.push(this.block.subarray(0, this.at));
    this.block = this.block.subarray(this.at);
    this.at = 0;
  }
}

export function byteLengthOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((total, chunk) => total + chunk.length, 0);
}
