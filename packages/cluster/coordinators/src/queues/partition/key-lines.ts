// The lines of all keys that have waiting jobs. Among many keys, a short line is kept as entries of one table,
// since a `KeyLine` takes as much memory as twenty of those.

import { queueLimits } from "../limits.ts";
import { numbersIn } from "../spill/codecs.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillHeap } from "../spill/spill-heap.ts";
import { SpillMap } from "../spill/spill-map.ts";
import { offsetInRank } from "./job-rules.ts";
import { KeyLine } from "./key-line.ts";
import { KeyTable } from "./key-table.ts";

/**
 * The jobs that wait behind the first job of each key. Entries may be stale or repeated. Invariant: a key's line is
 * either a `KeyLine` or entries of the table, and is not empty unless it is open.
 */
export class KeyLines {
  /** The number of keys that have a line. */
  size = 0;
  /** The number of entries in memory of the lines that are kept as objects. */
  objectEntries = 0;
  readonly #objects = new SpillMap<KeyLine>({
    chunkBytes: 48,
    encode: (line, pages) => {
      this.objectEntries -= line.residentSize;
      const bytes = line.encode(pages);
      this.objectEntries += line.residentSize;
      return bytes;
    },
    decode: (bytes, _, pages) => new KeyLine(SpillHeap.decode(numbersIn(bytes), pages)),
    moved: (line, sign) => {
      this.objectEntries -= sign * line.residentSize;
    },
  });
  /** The sort keys for delivery of the jobs in short lines. Each includes its job's offset. */
  readonly #short = new KeyTable();

  /** The number of lines that are kept as objects in memory. */
  get objectCount(): number {
    return this.#objects.resident.size;
  }

  get bufferBytes(): number {
    return this.#short.bytes;
  }

  lengthOf(keyHash: number): number {
    return this.#objects.get(keyHash)?.size ?? this.#short.all(keyHash).length;
  }

  push(keyHash: number, offset: number, rank: number): void {
    const ranks = this.#objects.has(keyHash) ? undefined : this.#short.all(keyHash);
    if (ranks !== undefined && this.#belongsInTable(ranks.length + 1) && fitsTable(offset, rank)) {
      if (!ranks.includes(rank)) this.#short.add(keyHash, rank);
      if (ranks.length === 0) this.size += 1;
      return;
    }
    const line = this.open(keyHash) ?? new KeyLine();
    line.push(offset, rank);
    this.close(keyHash, line);
  }

  /** Removes and returns the first offset of the key's line, if it has one. */
  pop(keyHash: number): number | undefined {
    if (!this.#objects.has(keyHash)) return this.size === 0 ? undefined : this.#popShort(keyHash);
    const line = this.open(keyHash)!;
    const offset = line.pop();
    this.close(keyHash, line);
    return offset;
  }

  /**
   * Notes that a job of the key was unlocked or finished. Only a `KeyLine` keeps locked jobs apart.
   * @param rank undefined if the job is finished.
   */
  changed(keyHash: number, offset: number, rank: number | undefined): void {
    if (!this.#objects.has(keyHash)) return;
    const line = this.open(keyHash)!;
    if (rank === undefined) line.finished(offset);
    else line.unlocked(offset, rank);
    this.close(keyHash, line);
  }

  /** Returns the key's line, if it has one. The caller may change it, and must `close` it before any other call. */
  open(keyHash: number): KeyLine | undefined {
    if (this.size === 0) return undefined;
    let line = this.#objects.get(keyHash);
    if (line !== undefined) this.objectEntries -= line.residentSize;
    else if (this.#short.get(keyHash) === undefined) return undefined;
    else {
      line = new KeyLine();
      for (const rank of this.#short.all(keyHash)) line.push(offsetInRank(rank), rank);
      this.#short.delete(keyHash);
    }
    this.size -= 1;
    return line;
  }

  close(keyHash: number, line: KeyLine): void {
    if (line.size > 0) this.size += 1;
    const isExcess = !this.#objects.has(keyHash) || this.#objects.size > queueLimits.keyLineObjectsMax;
    if (isExcess && this.#belongsInTable(line.size)) this.#moveToTable(keyHash, line);
    this.objectEntries += line.residentSize;
    if (line.size === 0) this.#objects.delete(keyHash);
    else this.#objects.set(keyHash, line);
  }

  /** Moves a bounded number of lines and entries to disk, and returns their number. */
  spill(pages: ScratchPages): number {
    return this.#objects.spill(pages) + this.#short.spill(pages);
  }

  /** Empties a line into the table, unless one of its jobs does not fit there. */
  #moveToTable(keyHash: number, line: KeyLine): void {
    const entries: { rank: number; offset: number }[] = [];
    while (line.size > 0) entries.push({ rank: line.firstRank, offset: line.pop()! });
    if (entries.every(({ offset, rank }) => fitsTable(offset, rank)))
      for (const { rank } of entries) this.#short.add(keyHash, rank);
    else for (const { offset, rank } of entries) line.push(offset, rank);
  }

  #popShort(keyHash: number): number | undefined {
    const ranks = this.#short.all(keyHash);
    if (ranks.length === 0) return undefined;
    const rank = Math.min(...ranks);
    this.#short.deleteEntry(keyHash, rank);
    if (ranks.length === 1) this.size -= 1;
    return offsetInRank(rank);
  }

  #belongsInTable(length: number): boolean {
    // A key's packed backlog begins at `keyLineMax`, and adds its front job to the line.
    return this.#objects.size >= queueLimits.keyLineObjectsMax && length <= 2 * queueLimits.keyLineMax;
  }
}

function fitsTable(offset: number, rank: number): boolean {
  return offsetInRank(rank) === offset && rank !== -1;
}
