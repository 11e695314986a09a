// A map by block number that finds the next block in order, although blocks are added in any order.

import { bisect, countWhile } from "@varve/model";

/** The most keys in one sorted chunk, which bounds what an insertion or a deletion moves. */
const chunkKeysMax = 512;

export class BlockMap<Value> extends Map<number, Value> {
  /** All keys, ascending. Invariant: a chunk is empty only if it is the only one. */
  readonly #chunks: number[][] = [[]];

  override set(key: number, value: Value): this {
    const { size } = this;
    if (super.set(key, value).size === size) return this;
    const at = this.#chunkIndexOf(key);
    const chunk = this.#chunks[at]!;
    const position = lowerBound(chunk, key);
    if (position === chunk.length) chunk.push(key);
    else chunk.splice(position, 0, key);
    if (chunk.length > chunkKeysMax) this.#chunks.splice(at + 1, 0, chunk.splice(chunkKeysMax / 2));
    return this;
  }

  override delete(key: number): boolean {
    if (!super.delete(key)) return false;
    const at = this.#chunkIndexOf(key);
    const chunk = this.#chunks[at]!;
    if (chunk[0] === key) chunk.shift();
    else chunk.splice(lowerBound(chunk, key), 1);
    if (chunk.length === 0 && this.#chunks.length > 1) this.#chunks.splice(at, 1);
    return true;
  }

  override clear(): void {
    super.clear();
    this.#chunks.splice(0, this.#chunks.length, []);
  }

  /** The lowest key from `key` on; Infinity if there is none. */
  ceiling(key: number): number {
    const chunk = this.#chunks[this.#chunkIndexOf(key)]!;
    return chunk[lowerBound(chunk, key)] ?? Number.POSITIVE_INFINITY;
  }

  /** Yields the keys from `start` on, ascending. The caller may add and delete entries meanwhile. */
  *keysFrom(start: number): Iterable<number> {
    for (let key = this.ceiling(start); key < Number.POSITIVE_INFINITY; key = this.ceiling(key + 1)) yield key;
  }

  /** Yields the values by ascending key. The caller must not add or delete entries meanwhile. */
  *ascending(): Iterable<Value> {
    for (const chunk of this.#chunks) for (const key of chunk) yield this.get(key)!;
  }

  /** The index of the first chunk that ends at or above `key`, or else of the last chunk. */
  #chunkIndexOf(key: number): number {
    return bisect(0, this.#chunks.length - 1, (at) => this.#chunks[at]!.at(-1)! < key);
  }
}

function lowerBound(sorted: readonly number[], key: number): number {
  return countWhile(sorted, (each) => each < key);
}
