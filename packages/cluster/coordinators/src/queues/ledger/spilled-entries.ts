// Encodes one partition's ledger blocks for the disk, and finds the spilled blocks that may have expired.

import { bytesOfNumbers, numbersIn } from "../spill/codecs.ts";
import { PageTree } from "../spill/page-tree.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import type { SpillCodec } from "../spill/spill-map.ts";
import { entryBytes } from "./entries.ts";
import type { LedgerBlock, LedgerPartition } from "./ledger-state.ts";

const summaryNumbers = 6;

export class SpilledEntries implements SpillCodec<LedgerBlock> {
  readonly chunkBytes = 112;
  readonly #partition: () => LedgerPartition;
  readonly #onMoved: (bytes: Uint8Array, sign: 1 | -1) => void;
  /** The spilled blocks that have a finished job, by `lastEndedMs` and index. */
  #withEndings: PageTree | undefined;

  constructor(partition: () => LedgerPartition, onMoved: (bytes: Uint8Array, sign: 1 | -1) => void) {
    this.#partition = partition;
    this.#onMoved = onMoved;
  }

  /** Yields the partition's blocks, but of the spilled ones only those whose finished jobs had ended by `endedMs`. */
  *expirable(endedMs: number): Iterable<LedgerBlock> {
    const { blocks } = this.#partition();
    let key = this.#withEndings?.ceiling();
    for (; key !== undefined && key[0] <= endedMs; key = this.#withEndings!.ceiling(key[0], key[1] + 1))
      yield blocks.peek(key[1])!;
    yield* blocks.resident.values();
  }

  encode({ number, unfinished, lastEndedMs, firstSentMs, lastSentMs, keepsResults, bytes }: LedgerBlock): Uint8Array {
    const encoded = new Uint8Array(8 * summaryNumbers + bytes.length);
    encoded.set(bytesOfNumbers([number, unfinished, lastEndedMs, firstSentMs, lastSentMs, Number(keepsResults)]));
    encoded.set(bytes, 8 * summaryNumbers);
    return encoded;
  }

  decode(encoded: Uint8Array, index: number): LedgerBlock {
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

  moved({ index, unfinished, lastEndedMs, bytes }: LedgerBlock, sign: 1 | -1, pages: ScratchPages): void {
    this.#withEndings ??= new PageTree(pages);
    if (unfinished * entryBytes < bytes.length) this.#withEndings[sign > 0 ? "add" : "delete"](lastEndedMs, index);
    this.#onMoved(bytes, sign);
  }
}
