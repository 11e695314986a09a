// Keeps long lines of jobs for one record key packed, so that a paused or stuck key does not fill the queue and
// keep it from reading the jobs of other keys.

import { decodeJson, encodeJson } from "@varve/model";
import { numberCodec } from "../spill/codecs.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillHeap } from "../spill/spill-heap.ts";
import { SpillMap } from "../spill/spill-map.ts";
import { BlockQueue } from "./block-queue.ts";
import { blockOf, type Job } from "./job-rows.ts";

/**
 * A long line of jobs with one record key and priority, which wait for that key and are packed. Invariant: the job
 * at `frontOffset` is in the job index, was never delivered, and precedes them all. More jobs are unpacked when that
 * one is delivered or removed, so no job can overtake them.
 */
export interface KeyBacklog {
  readonly keyHash: number;
  readonly priority: number;
  frontOffset: number;
  /** The numbers of the blocks that have jobs waiting in this line. Entries may be stale or repeated. */
  readonly blocks: BlockQueue;
  lastBlock: number;
}

/**
 * Unpacks a backlog's next jobs into the job index.
 * @param isOptional whether the job ahead of them still waits, so that nothing needs to be moved yet.
 */
export type Refill = (backlog: KeyBacklog, isOptional: boolean) => void;

interface BackedUpKey {
  /** The key's backlogs, one for each priority. */
  backlogs: readonly KeyBacklog[];
  /** The Unix time at which a job of this record key was last delivered, or else at which its jobs began to pile up. */
  servedMs: number;
}

interface EncodedKey {
  readonly servedMs: number;
  readonly backlogs: readonly (readonly [priority: number, frontOffset: number, lastBlock: number, blocks: number[]])[];
}

export class KeyBacklogs {
  /** The approximate heap of all backlogs' {@link KeyBacklog.blocks}. */
  blockBytes = 0;
  readonly #keys = new SpillMap<BackedUpKey>({
    chunkBytes: 48,
    encode: (key, pages) => {
      this.blockBytes -= blockBytesOf(key);
      const bytes = encodeKey(key, pages);
      this.blockBytes += blockBytesOf(key);
      return bytes;
    },
    decode: decodeKey,
    moved: (key, sign) => {
      this.blockBytes -= sign * blockBytesOf(key);
    },
  });
  /** The key hash of each backlog, by its `frontOffset`. */
  readonly #byFront = new SpillMap(numberCodec);

  get size(): number {
    return this.#byFront.size;
  }

  /** About how many backlogs are in memory. */
  get residentSize(): number {
    return Math.max(this.#keys.resident.size, this.#byFront.resident.size);
  }

  get keyCount(): number {
    return this.#keys.size;
  }

  has(keyHash: number): boolean {
    return this.#keys.has(keyHash);
  }

  ofKey(keyHash: number): Iterable<KeyBacklog> {
    return this.#keys.get(keyHash)?.backlogs ?? [];
  }

  /** Returns the backlog whose front is the job at `offset`, if any. */
  behind(offset: number): KeyBacklog | undefined {
    const keyHash = this.#byFront.get(offset);
    if (keyHash === undefined) return undefined;
    return this.#keys.get(keyHash)!.backlogs.find(({ frontOffset }) => frontOffset === offset);
  }

  /** Moves a bounded number of backlogs to disk, and returns the number of entries. */
  spill(pages: ScratchPages): number {
    return this.#keys.spill(pages) + this.#byFront.spill(pages);
  }

  /** The Unix time since which no job of a key was delivered, if it has a backlog; otherwise Infinity. */
  stalledSinceMs(keyHash: number): number {
    return this.#keys.get(keyHash)?.servedMs ?? Number.POSITIVE_INFINITY;
  }

  served(keyHash: number, nowMs: number): void {
    const key = this.#keys.get(keyHash);
    if (key !== undefined) key.servedMs = nowMs;
  }

  /**
   * Adds a job to its key's backlog, which may be a new one.
   * @returns true if the job must be packed, and false if it is the backlog's front and must stay in the job index.
   */
  add({ offset, keyHash, priority }: Job, nowMs: number): boolean {
    const key: BackedUpKey = this.#keys.get(keyHash) ?? { backlogs: [], servedMs: nowMs };
    let backlog = key.backlogs.find((other) => other.priority === priority);
    if (backlog === undefined) {
      backlog = { keyHash, priority, frontOffset: offset, blocks: new BlockQueue(), lastBlock: -1 };
      this.#keys.set(keyHash, key);
      key.backlogs = key.backlogs.concat(backlog);
    }
    if (offset <= backlog.frontOffset) {
      this.moveFront(backlog, offset);
      return false;
    }
    const block = blockOf(offset);
    if (block !== backlog.lastBlock) {
      this.blockBytes -= backlog.blocks.bytes;
      backlog.blocks.push(block);
      this.blockBytes += backlog.blocks.bytes;
      backlog.lastBlock = block;
    }
    return true;
  }

  /** Removes and returns the number of a backlog's first block. If there is none, it deletes the backlog. */
  takeBlock(backlog: KeyBacklog): number | undefined {
    this.blockBytes -= backlog.blocks.bytes;
    const block = backlog.blocks.pop();
    this.blockBytes += backlog.blocks.bytes;
    backlog.lastBlock = -1;
    if (block !== undefined) return block;
    const key = this.#keys.get(backlog.keyHash)!;
    this.#byFront.delete(backlog.frontOffset);
    key.backlogs = key.backlogs.filter((other) => other !== backlog);
    if (key.backlogs.length === 0) this.#keys.delete(backlog.keyHash);
    return undefined;
  }

  moveFront(backlog: KeyBacklog, offset: number): void {
    this.#byFront.delete(backlog.frontOffset);
    this.#byFront.set(offset, backlog.keyHash);
    backlog.frontOffset = offset;
  }
}

function blockBytesOf({ backlogs }: BackedUpKey): number {
  return backlogs.reduce((sum, { blocks }) => sum + blocks.bytes, 0);
}

function encodeKey({ servedMs, backlogs }: BackedUpKey, pages: ScratchPages): Uint8Array | undefined {
  const encoded = backlogs.map((each) => [each.priority, each.frontOffset, each.lastBlock, each.blocks.encode(pages)]);
  return encoded.flat().includes(undefined) ? undefined : encodeJson({ servedMs, backlogs: encoded });
}

function decodeKey(bytes: Uint8Array, keyHash: number, pages: ScratchPages): BackedUpKey {
  const { servedMs, backlogs } = decodeJson<EncodedKey>(bytes);
  return {
    servedMs,
    backlogs: backlogs.map(([priority, frontOffset, lastBlock, numbers]) => {
      const blocks = new BlockQueue(SpillHeap.decode(numbers, pages));
      return { keyHash, priority, frontOffset, blocks, lastBlock };
    }),
  };
}
