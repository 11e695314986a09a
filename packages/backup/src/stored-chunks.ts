// The chunks that earlier backups, finished or not, have left of one partition, and which of them a new one can use.

import type { LogExtent } from "@varve/api";
import { bytesOf, type Chunk, chunkBytes, nameOf, smallChunksMax } from "./chunk.ts";

/**
 * How many sequences of objects from earlier backups are tried for reuse, before a partition is copied
 * from its start.
 */
const candidatesMax = 3;

export class StoredChunks {
  readonly #names = new Set<string>();
  readonly #byEnd = new Map<number, Chunk[]>();

  add(chunk: Chunk): void {
    this.#names.add(nameOf(chunk));
    this.#byEnd.set(chunk.endOffset, [...this.endingAt(chunk.endOffset), chunk]);
  }

  delete(chunk: Chunk): void {
    const name = nameOf(chunk);
    this.#names.delete(name);
    this.#byEnd.set(
      chunk.endOffset,
      this.endingAt(chunk.endOffset).filter((other) => nameOf(other) !== name),
    );
  }

  has(chunk: Chunk): boolean {
    return this.#names.has(nameOf(chunk));
  }

  endingAt(offset: number): readonly Chunk[] {
    return this.#byEnd.get(offset) ?? [];
  }

  /**
   * Yields candidates for an incremental backup to build on, the longest first. Each is a sequence of
   * already stored objects that covers the log from `startOffset` without a gap.
   */
  *chains({ startOffset, endOffset }: LogExtent): Generator<Chunk[]> {
    const ends = [...this.#byEnd.keys()].filter((end) => end > startOffset && end <= endOffset).sort((a, b) => b - a);
    let found = 0;
    for (const end of ends) {
      for (const tip of this.#linked(end)) {
        const chain = this.#chainTo(tip, startOffset);
        if (chain !== undefined) yield withoutSmallTail(chain);
        if (++found === candidatesMax) return;
      }
    }
  }

  #chainTo(tip: Chunk, startOffset: number): Chunk[] | undefined {
    const chain = [tip];
    for (let first = tip; first.baseOffset > startOffset; chain.push(first)) {
      const before = this.#linked(first.baseOffset).find(({ checksum }) => checksum === first.previous);
      if (before === undefined || before.baseOffset >= first.baseOffset) return undefined;
      first = before;
    }
    return chain.reverse();
  }

  /**
   * The stored backup objects that end at offset `end`, the longest first. Objects of compacted logs
   * are left out, since an incremental backup cannot build on them.
   */
  #linked(end: number): Chunk[] {
    return this.endingAt(end)
      .filter(({ previous }) => previous !== undefined)
      .sort((one, other) => one.baseOffset - other.baseOffset);
  }
}

function withoutSmallTail(chain: Chunk[]): Chunk[] {
  const isSmall = chain.length >= smallChunksMax && bytesOf(chain.slice(-smallChunksMax)) < chunkBytes;
  return isSmall ? chain.slice(0, -smallChunksMax) : chain;
}
