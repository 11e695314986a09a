// Encodes one partition's ledger blocks for the disk, and finds the spilled blocks that may have expired.

import { bytesOfNumbers, numbersIn } from "../spill/codecs.ts";
import { PageTree } from "../spill/page-tree.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import type { SpillCodec, SpillMap } from "../spill/spill-map.ts";
import { entryBytes } from "./entries.ts";
import type { EntryBlock } from "./entry-block.ts";

const summaryNumbers = 6;

export class SpilledEntries<Partition extends { readonly blocks: SpillMap<EntryBlock<Partition>> }>
  implements SpillCodec<EntryBlock<Partition>>
{
  readonly chunkBytes = 112;
  readonly #partition: () => Partition;
  readonly #onMoved: (bytes: Uint8Array, sign: 1 | -1) => void;
  /**
   * The spilled blocks that have a finished job, by a time and their index. Those that keep results are in
   * `#withResults` by `lastEndedMs`, others with ids in `#bySent` by `lastSentMs`, and the rest in `#byEnded`.
   */
  #withResults: PageTree | undefined;
  #bySent: PageTree | undefined;
  #byEnded: PageTree | undefined;

  constructor(partition: () => Partition, onMoved: (bytes: Uint8Array, sign: 1 | -1) => void) {
    this.#partition = partition;
    this.#onMoved = onMoved;
  }

  /** Yields the partition's resident blocks, and the spilled ones whose finished jobs are no later than these times. */
  *expirable(sentMs: number, endedMs: number, resultsEndedMs: number): Iterable<EntryBlock<Partition>> {
    yield* this.#spilledUntil(this.#withResults, resultsEndedMs);
    yield* this.#spilledUntil(this.#bySent, sentMs);
    yield* this.#spilledUntil(this.#byEnded, endedMs);
    yield* this.#partition().blocks.resident.values();
  }

  encode({
    number,
    unfinished,
    lastEndedMs,
    firstSentMs,
    lastSentMs,
    keepsResults,
    bytes,
  }: EntryBlock<Partition>): Uint8Array {
    const encoded = new Uint8Array(8 * summaryNumbers + bytes.length);
    encoded.set(bytesOfNumbers([number, unfinished, lastEndedMs, firstSentMs, lastSentMs, Number(keepsResults)]));
    encoded.set(bytes, 8 * summaryNumbers);
    return encoded;
  }

  decode(encoded: Uint8Array, index: number): EntryBlock<Partition> {
    const summary = numbersIn(encoded.subarray(0, 8 * summaryNumbers));
    return {
      partition: this.#partition(),
      index,
      number: summary[0]!,
      bytes: encoded.subarray(8 * summaryNumbers),
      unfinished: summary[1]!,
      lastEndedMs: summary[2]!,
      firstSentMs: summary[3]!,
      lastSentMs: summary[4]!,
      keepsResults: summary[5] === 1,
    };
  }

  moved(
    { index, unfinished, lastSentMs, lastEndedMs, keepsResults, bytes }: EntryBlock<Partition>,
    sign: 1 | -1,
    pages: ScratchPages,
  ): void {
    this.#withResults ??= new PageTree(pages);
    this.#bySent ??= new PageTree(pages);
    this.#byEnded ??= new PageTree(pages);
    const isBySent = !keepsResults && lastSentMs > -Infinity;
    const tree = keepsResults ? this.#withResults : isBySent ? this.#bySent : this.#byEnded;
    const timeMs = isBySent ? lastSentMs : lastEndedMs;
    if (unfinished * entryBytes < bytes.length) tree[sign > 0 ? "add" : "delete"](timeMs, index);
    this.#onMoved(bytes, sign);
  }

  *#spilledUntil(tree: PageTree | undefined, untilMs: number): Iterable<EntryBlock<Partition>> {
    for (let key = tree?.ceiling(); key !== undefined && key[0] <= untilMs; key = tree!.ceiling(key[0], key[1] + 1))
      yield this.#partition().blocks.peek(key[1])!;
  }
}
