// Encodes the job table's blocks for the disk, and indexes them there, so that no query has to read them all.

import { bytesOfNumbers, numbersIn } from "../spill/codecs.ts";
import { PageTree } from "../spill/page-tree.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import type { SpillCodec } from "../spill/spill-map.ts";
import { addUrgent, type Block, dropFinished, forEachBusyKey, type Job, oldestDueMsIn, stride } from "./job-rows.ts";

export class SpilledRows implements SpillCodec<Block> {
  readonly chunkBytes = 240;
  jobCount = 0;
  /** Gets the busy keys of each block that is spilled; see `forEachBusyKey`. */
  onBusyKey: ((keyHash: number) => void) | undefined;
  /** The blocks that have a job which is not delayed, by the earliest due time of those. */
  #byDueTime: PageTree | undefined;
  /** The blocks that have a ready job with a priority above 0. */
  #urgent: PageTree | undefined;

  /** The earliest due time of the spilled jobs that are not delayed; Infinity if there is none. */
  get oldestDueMs(): number {
    return this.#byDueTime?.ceiling()?.[0] ?? Number.POSITIVE_INFINITY;
  }

  /** The numbers of the first `limit` spilled blocks that have a ready job with a priority above 0. */
  urgentBlocks(limit: number): number[] {
    const numbers: number[] = [];
    this.#urgent?.scan(0, 0, (number) => numbers.push(number) < limit);
    return numbers;
  }

  encode(block: Block): Uint8Array {
    dropFinished(block);
    return bytesOfNumbers([...block.entries.slice(0, block.end), Number(block.hasUrgent)]);
  }

  decode(bytes: Uint8Array, number: number): Block {
    const entries = numbersIn(bytes);
    const hasUrgent = entries.pop() === 1;
    return { number, entries, end: entries.length, size: entries.length / stride, hasUrgent };
  }

  moved(block: Block, sign: 1 | -1, pages: ScratchPages): void {
    const change = sign > 0 ? "add" : "delete";
    this.#byDueTime ??= new PageTree(pages);
    this.#urgent ??= new PageTree(pages);
    this.jobCount += sign * block.size;
    const dueMs = oldestDueMsIn(block);
    if (dueMs < Number.POSITIVE_INFINITY) this.#byDueTime[change](dueMs, block.number);
    const urgent: Job[] = [];
    addUrgent(block, urgent);
    if (urgent.length > 0) this.#urgent[change](block.number, 0);
    if (sign > 0 && this.onBusyKey !== undefined) forEachBusyKey(block, this.onBusyKey);
  }
}
