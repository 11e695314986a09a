// Caches the lowest and highest timestamp of each block of a log that a time scan has read. The log's own time index
// has only maximums, so it cannot tell that no later record is older than a time.

import { countWhile, type PartitionId } from "@varve/model";

/** The offsets from `from` up to `until`, exclusive, and bounds of their records' timestamps. */
export interface Block {
  readonly from: number;
  readonly until: number;
  readonly minMs: number;
  readonly maxMs: number;
}

/** One partition's blocks. They stay valid for a leader epoch, in which committed records can only be removed. */
export interface IndexedLog {
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /** In offset order, without overlaps. There may be gaps. */
  blocks: Block[];
}

/** The most blocks of all partitions together. They take about 3 MiB, or 12 MiB if each has a partition to itself. */
const defaultBlocksMax = 32_768;

export class TimestampIndex {
  readonly #logs = new Map<string, IndexedLog>();
  readonly #isLed: (log: IndexedLog) => boolean;
  readonly #blocksMax: number;
  blockCount = 0;

  /** Creates an empty index. @param isLed whether this broker still leads a log in its epoch. */
  constructor(isLed: (log: IndexedLog) => boolean, blocksMax: number = defaultBlocksMax) {
    this.#isLed = isLed;
    this.#blocksMax = blocksMax;
  }

  /** Returns the block that holds an offset, or else the next one. */
  find(id: PartitionId, leaderEpoch: number, offset: number): Block | undefined {
    const blocks = this.#logs.get(keyOf(id, leaderEpoch))?.blocks ?? [];
    return blocks[countWhile(blocks, ({ until }) => until <= offset)];
  }

  /** Adds a block, unless it overlaps a known one. */
  add(id: PartitionId, leaderEpoch: number, block: Block): void {
    const key = keyOf(id, leaderEpoch);
    const log = this.#logs.get(key) ?? { id, leaderEpoch, blocks: [] };
    const at = countWhile(log.blocks, ({ until }) => until <= block.from);
    if (at < log.blocks.length && log.blocks[at]!.from < block.until) return;
    this.#logs.set(key, log);
    log.blocks.splice(at, 0, block);
    this.blockCount += 1;
    if (this.blockCount > this.#blocksMax) this.#shrink();
  }

  /** Frees a quarter of the capacity: drops the logs that are no longer led, and then coarsens the largest. */
  #shrink(): void {
    const sizeOf = (log: IndexedLog) => (this.#isLed(log) ? log.blocks.length : Number.MAX_SAFE_INTEGER);
    const logs = [...this.#logs].map(([key, log]) => ({ key, log, size: sizeOf(log) }));
    for (const { key, log, size } of logs.sort((one, other) => other.size - one.size)) {
      if (this.blockCount <= 0.75 * this.#blocksMax) return;
      const coarser = coarsen(log.blocks);
      const kept = size === log.blocks.length && coarser.length <= 0.75 * size ? coarser : [];
      this.blockCount -= log.blocks.length - kept.length;
      log.blocks = kept;
      if (kept.length === 0) this.#logs.delete(key);
    }
  }
}

function keyOf({ topicId, partition }: PartitionId, leaderEpoch: number): string {
  return `${topicId} ${partition} ${leaderEpoch}`;
}

/** Joins adjacent blocks up to four times the average width. That at least halves their number, and keeps them even. */
function coarsen(blocks: readonly Block[]): Block[] {
  const widthMax = (4 * blocks.reduce((sum, { from, until }) => sum + until - from, 0)) / blocks.length;
  const joined: Block[] = [];
  for (const block of blocks) {
    const last = joined.at(-1);
    if (last?.until !== block.from || block.until - last.from > widthMax) {
      joined.push(block);
      continue;
    }
    const [minMs, maxMs] = [Math.min(last.minMs, block.minMs), Math.max(last.maxMs, block.maxMs)];
    joined[joined.length - 1] = { from: last.from, until: block.until, minMs, maxMs };
  }
  return joined;
}
