// Finds entries by the hash of their id: a multimap in typed arrays, with linear probing. It consists
// of 256 tables, so that resizing one is a short step.

import type { JobIdHash } from "@varve/api";

interface Table {
  /**
   * The hash table's slots, two numbers each: 32 bits of an id's hash, and a number that locates the job
   * with that id (0 if the slot is free).
   */
  pairs: Int32Array;
  size: number;
}

const capacityMin = 4;

/**
 * A compact multimap from the hash of a job id to positive int32 values (references) that locate the
 * jobs with that id. It keeps only 40 bits of each hash, so the caller must compare the whole hash of
 * each job found.
 */
export class IdIndex {
  readonly #tables: Table[] = [];

  find({ high, middle: tag }: JobIdHash): number[] {
    const found: number[] = [];
    const pairs = this.#tables[high >>> 24]?.pairs;
    if (pairs === undefined) return found;
    for (let at = home(pairs, tag); pairs[at + 1] !== 0; at = next(pairs, at))
      if (pairs[at] === tag) found.push(pairs[at + 1]!);
    return found;
  }

  /**
   * Indexes a job under the hash of its id.
   * @param reference a positive int32 by which the caller can locate the job.
   * @returns how many jobs were already indexed under the same 40 bits of hash.
   */
  add({ high, middle: tag }: JobIdHash, reference: number): number {
    this.#tables[high >>> 24] ??= { pairs: new Int32Array(2 * capacityMin), size: 0 };
    const table = this.#tables[high >>> 24]!;
    table.size += 1;
    if (table.size > 0.375 * table.pairs.length) resize(table, 2 * table.pairs.length);
    return insert(table.pairs, tag, reference);
  }

  /**
   * Removes one job from the index of job ids, if it is there.
   * @param reference the number with which the job was added.
   */
  delete({ high, middle: tag }: JobIdHash, reference: number): void {
    const table = this.#tables[high >>> 24];
    if (table === undefined) return;
    const { pairs } = table;
    let hole = home(pairs, tag);
    for (; pairs[hole + 1] !== reference; hole = next(pairs, hole)) if (pairs[hole + 1] === 0) return;
    // Moves back each later pair whose search passes the hole.
    const mask = pairs.length - 1;
    for (let at = next(pairs, hole); pairs[at + 1] !== 0; at = next(pairs, at)) {
      if (((at - home(pairs, pairs[at]!)) & mask) < ((at - hole) & mask)) continue;
      pairs.copyWithin(hole, at, at + 2);
      hole = at;
    }
    pairs[hole + 1] = 0;
    table.size -= 1;
    if (pairs.length > 2 * capacityMin && table.size < pairs.length / 16) resize(table, pairs.length / 2);
  }
}

function home(pairs: Int32Array, tag: number): number {
  return (tag << 1) & (pairs.length - 1);
}

function next(pairs: Int32Array, at: number): number {
  return (at + 2) & (pairs.length - 1);
}

function insert(pairs: Int32Array, tag: number, reference: number): number {
  let others = 0;
  let at = home(pairs, tag);
  for (; pairs[at + 1] !== 0; at = next(pairs, at)) if (pairs[at] === tag) others += 1;
  pairs[at] = tag;
  pairs[at + 1] = reference;
  return others;
}

function resize(table: Table, length: number): void {
  const { pairs } = table;
  table.pairs = new Int32Array(length);
  for (let at = 0; at < pairs.length; at += 2) if (pairs[at + 1] !== 0) insert(table.pairs, pairs[at]!, pairs[at + 1]!);
}
