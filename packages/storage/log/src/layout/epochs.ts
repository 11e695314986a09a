// The leader epoch cache and its checkpoint file, in Kafka's format. Epochs and offsets strictly
// increase.

import { countWhile, decodeUtf8, encodeUtf8, type Offset } from "@varve/model";
import type { EpochEnd } from "../log.ts";
import type { EpochStart } from "../log-tiering.ts";

/** The most leader epochs that a log remembers. Beyond this, the oldest are dropped. */
const epochsMax = 65_536;
/** A leader epoch checkpoint that is larger than this is treated as corrupt. */
export const epochCheckpointBytesMax = 4_194_304;

const version = 0;

export type { EpochStart };

export class EpochCache {
  #entries: EpochStart[] = [];
  #latest = -1;

  constructor(entries: readonly EpochStart[] = []) {
    this.replace(entries);
  }

  get entries(): readonly EpochStart[] {
    return this.#entries;
  }

  get latest(): EpochStart | undefined {
    return this.#entries.at(-1);
  }

  /**
   * Records an appended batch.
   * @returns whether it starts a new epoch.
   */
  note(epoch: number, offset: number): boolean {
    if (epoch <= this.#latest) return false;
    // Drop epochs that have no records left, as in an emptied log.
    while (this.#entries.length > 0 && this.#entries.at(-1)!.startOffset >= offset) this.#entries.pop();
    this.#entries.push({ epoch, startOffset: offset as Offset });
    if (this.#entries.length > epochsMax) this.#entries.shift();
    this.#latest = epoch;
    return true;
  }

  /** The epoch of the record at `offset`, if known. */
  at(offset: number): number | undefined {
    return this.#entries[this.#find((entry) => entry.startOffset <= offset)]?.epoch;
  }

  /** Where the first epoch at or above `epoch` starts; infinity if there is none yet. */
  startOf(epoch: number): number {
    return this.#entries[this.#find((entry) => entry.epoch < epoch) + 1]?.startOffset ?? Number.POSITIVE_INFINITY;
  }

  /** The end of the largest known leader epoch ≤ `epoch`, if there is one. See `PartitionLog.endOfEpoch`. */
  endOf(epoch: number, logEnd: Offset): EpochEnd | undefined {
    const index = this.#find((entry) => entry.epoch <= epoch);
    const found = this.#entries[index];
    if (found === undefined) return undefined;
    return { epoch: found.epoch, endOffset: this.#entries[index + 1]?.startOffset ?? logEnd };
  }

  /**
   * Drops the epochs that start at or after `end`.
   * @returns whether anything changed.
   */
  truncateFromEnd(end: number): boolean {
    const kept = this.#find((entry) => entry.startOffset < end) + 1;
    if (kept === this.#entries.length) return false;
    this.#entries.length = kept;
    this.#latest = this.#entries.at(-1)?.epoch ?? -1;
    return true;
  }

  /**
   * Drops the epochs before `start`, and clamps the one that holds it.
   * @returns whether anything changed.
   */
  raiseStart(start: Offset): boolean {
    const index = this.#find((entry) => entry.startOffset <= start);
    const found = this.#entries[index];
    if (found === undefined || (index === 0 && found.startOffset === start)) return false;
    this.#entries.splice(0, index + 1, { epoch: found.epoch, startOffset: start });
    return true;
  }

  /** Corrects the epoch of the offsets in [from, below). Later ones keep theirs if it is higher. */
  assign(epoch: number, from: Offset, below: Offset): void {
    this.replace([
      ...this.#entries.filter(({ startOffset }) => startOffset < from),
      { epoch, startOffset: from },
      { epoch: this.at(below) ?? epoch, startOffset: below },
      ...this.#entries.filter(({ startOffset }) => startOffset > below),
    ]);
  }

  clear(): boolean {
    return this.truncateFromEnd(-1);
  }

  replace(entries: readonly EpochStart[]): void {
    this.clear();
    for (const { epoch, startOffset } of entries) this.note(epoch, startOffset);
  }

  /**
   * Returns the index of the last leader epoch entry for which `isAtOrBefore` holds, by binary search; -1 if there
   * is none.
   */
  #find(isAtOrBefore: (entry: EpochStart) => boolean): number {
    return countWhile(this.#entries, isAtOrBefore) - 1;
  }
}

/** Encodes the leader epoch checkpoint: a version, a count, then one `epoch startOffset` per line. */
export function encodeEpochs(entries: readonly EpochStart[]): Uint8Array {
  const lines = entries.map(({ epoch, startOffset }) => `${epoch} ${startOffset}\n`);
  return encodeUtf8(`${version}\n${entries.length}\n${lines.join("")}`);
}

/**
 * Parses the leader epoch checkpoint.
 * @returns undefined if the file is malformed or its entries do not increase.
 */
export function decodeEpochs(bytes: Uint8Array): readonly EpochStart[] | undefined {
  const lines = decodeUtf8(bytes).split("\n");
  if (lines[0] !== String(version) || lines.at(-1) !== "" || lines[1] !== String(lines.length - 3)) return undefined;
  const entries: EpochStart[] = [];
  for (const line of lines.slice(2, -1)) {
    const match = /^([0-9]{1,10}) ([0-9]{1,16})$/.exec(line);
    if (match === null) return undefined;
    const entry = { epoch: Number(match[1]), startOffset: Number(match[2]) as Offset };
    const last = entries.at(-1);
    if (!Number.isSafeInteger(entry.startOffset)) return undefined;
    if (last !== undefined && (entry.epoch <= last.epoch || entry.startOffset <= last.startOffset)) return undefined;
    entries.push(entry);
  }
  return entries;
}
