// Chooses runs to merge, so that a lookup has few to search, and merges their entries.

import { deltaWord, hashWord, pageWords, type Run, runSpanMax } from "./run-file.ts";

/** The most entries of a merged run. It bounds what one corrupt page makes the index read again. */
const mergedEntriesMax = 16_777_216;
/** A run is merged once its successors hold this many times its entries, so four of a size become one. */
const growth = 3;
const inputPages = 16;
const outputWords = 32 * pageWords;

/** Chooses adjacent runs to merge, or none. @param runs by first offset. */
export function runsToMerge<Item extends Pick<Run, "from" | "until" | "count">>(runs: readonly Item[]): Item[] {
  for (const [start, first] of runs.entries()) {
    let [end, total] = [start + 1, first.count];
    for (; end < runs.length && runs[end]!.from === runs[end - 1]!.until; end++) {
      if (total + runs[end]!.count > mergedEntriesMax || runs[end]!.until - first.from > runSpanMax) break;
      total += runs[end]!.count;
    }
    if (end > start + 1 && total - first.count >= growth * first.count) return runs.slice(start, end);
  }
  return [];
}

interface Cursor {
  readonly run: Run;
  words: Uint32Array;
  at: number;
  nextPage: number;
}

/**
 * Yields the sorted entries of adjacent runs, in pieces that are valid until the next one.
 * @throws {DiskError}
 */
export async function* mergedEntries(runs: readonly Run[]): AsyncGenerator<Uint32Array> {
  const cursors = runs.map((run): Cursor => ({ run, words: new Uint32Array(), at: 0, nextPage: 0 }));
  const output = new Uint32Array(outputWords);
  let filled = 0;
  for (;;) {
    for (const cursor of cursors.filter(({ words, at }) => at === words.length)) {
      cursor.words = await cursor.run.readPages(cursor.nextPage, inputPages);
      cursor.at = 0;
      cursor.nextPage += inputPages;
      if (cursor.words.length === 0) cursors.splice(cursors.indexOf(cursor), 1);
    }
    if (cursors.length === 0) break;
    filled = mergeLoaded(cursors, runs[0]!.from, output, filled);
    if (filled < output.length) continue;
    yield output;
    filled = 0;
  }
  yield output.subarray(0, filled);
}

/** Merges until the output is full or a cursor needs its next pages. @returns the words in the output. */
function mergeLoaded(cursors: readonly Cursor[], from: number, output: Uint32Array, start: number): number {
  let filled = start;
  while (filled < output.length) {
    // Of equal hashes, the earliest run's comes first, since it has the lowest offset.
    let least = cursors[0]!;
    let hash = least.words[least.at + hashWord]!;
    for (let index = 1; index < cursors.length; index++) {
      const cursor = cursors[index]!;
      const other = cursor.words[cursor.at + hashWord]!;
      if (other >= hash) continue;
      least = cursor;
      hash = other;
    }
    output[filled + hashWord] = hash;
    output[filled + deltaWord] = least.words[least.at + deltaWord]! + (least.run.from - from);
    filled += 2;
    least.at += 2;
    if (least.at === least.words.length) break;
  }
  return filled;
}
