// Tracks which records of the input are not stored yet, as the token of `--resume`.
//
// Records are numbered from 1. Partitions fail independently, so one number is not always enough:
// `900,p2:640,of6,k10-25` means every record from 900 on, those of partition 2 (of 6) from 640 on,
// and the 10th to 25th keyless ones. Keyless records have no fixed partition and are counted apart.

import { UsageError } from "../../definition/command.ts";
import { plainCounted } from "../../terminal/table.ts";

/** Identifies an input record by number, in the same way in every run over the same input. */
export interface Ticket {
  readonly number: number;
  /** The record's partition. Undefined if the producer is free to choose. */
  readonly partition: number | undefined;
  readonly keylessNumber: number;
}

type Range = [first: number, last: number];

export interface Remainder {
  readonly from: number;
  readonly fromByPartition: ReadonlyMap<number, number>;
  readonly partitionCount: number | undefined;
  readonly keyless: readonly Range[];
}

/**
 * Parses a --resume token into the set of input records that are not stored yet.
 * @throws {UsageError}
 */
export function parseResume(token: string): Remainder {
  if (!/^[1-9]\d{0,14}((,p\d+:\d+)+,of\d+)?(,k\d+-\d+)*$/.test(token))
    throw new UsageError([
      `--resume takes the token that a failed produce printed, or a record number from 1, not ${JSON.stringify(token)}`,
    ]);
  const pairs = (pattern: RegExp) =>
    [...token.matchAll(pattern)].map(([, one, other]): Range => [Number(one), Number(other)]);
  return {
    from: Number.parseInt(token, 10),
    fromByPartition: new Map(pairs(/p(\d+):(\d+)/g)),
    partitionCount: pairs(/of(\d+)/g)[0]?.[0],
    keyless: pairs(/k(\d+)-(\d+)/g),
  };
}

export class ResumeTracker {
  readonly #wanted: Remainder;
  readonly #partitionCount: number;
  readonly #firstFailed = new Map<number, number>();
  readonly #failedKeyless: Range[] = [];
  #count = 0;
  #keylessCount = 0;
  #lastStored = 0;
  #lowestFailed = Infinity;

  /**
   * Starts tracking which of the wanted input records get stored.
   * @throws {UsageError} if keys no longer map to the partitions that the token names.
   */
  constructor(wanted: Remainder, partitionCount: number) {
    if ((wanted.partitionCount ?? partitionCount) !== partitionCount) {
      const from = wanted.keyless.length > 0 ? 1 : Math.min(...wanted.fromByPartition.values());
      const advice = `--resume ${from} loses nothing, but stores some records twice`;
      throw new UsageError([
        `the token is for ${plainCounted(wanted.partitionCount!, "partition")} and the topic has ${partitionCount}; ${advice}`,
      ]);
    }
    this.#wanted = wanted;
    this.#partitionCount = partitionCount;
  }

  /** Whether the input read so far is too short to be the one that the resume token was made for. */
  get isBeforeStart(): boolean {
    return this.#count + 1 < this.#wanted.from;
  }

  /** Assigns the next input record its number. Returns undefined if the run being resumed has already stored it. */
  next(partition: number | undefined): Ticket | undefined {
    const { from, fromByPartition, keyless } = this.#wanted;
    const number = ++this.#count;
    const keylessNumber = partition === undefined ? ++this.#keylessCount : 0;
    const isWanted =
      number >= from ||
      (partition === undefined
        ? keyless.some(([first, last]) => first <= keylessNumber && keylessNumber <= last)
        : number >= (fromByPartition.get(partition) ?? from));
    if (isWanted) return { number, partition, keylessNumber };
    this.#lastStored = number;
    return undefined;
  }

  stored({ number }: Ticket): void {
    this.#lastStored = Math.max(this.#lastStored, number);
  }

  /** Records that an input record was not stored. Every later record of the same partition must fail too. */
  failed({ number, partition, keylessNumber }: Ticket): void {
    this.#lowestFailed = Math.min(this.#lowestFailed, number);
    const range = this.#failedKeyless.at(-1);
    if (partition !== undefined)
      this.#firstFailed.set(partition, Math.min(number, this.#firstFailed.get(partition) ?? number));
    else if (range?.[1] === keylessNumber - 1) range[1] = keylessNumber;
    else this.#failedKeyless.push([keylessNumber, keylessNumber]);
  }

  /**
   * Builds the --resume token for the records that are not stored, including those that the old token wanted and
   * this run did not reach. Valid once every sent record is stored or has failed.
   */
  token(): string {
    const unread = this.#count + 1;
    if (!this.isBeforeStart && this.#lastStored < this.#lowestFailed) return String(this.#lastStored + 1);
    const { from, fromByPartition, keyless } = this.#wanted;
    const unreached = [...fromByPartition]
      .map(([partition, first]): Range => [partition, Math.max(first, unread)])
      .filter(([, first]) => first < from);
    const partitions = [...new Map([...unreached, ...this.#firstFailed])].map(
      ([partition, first]) => `p${partition}:${first}`,
    );
    if (partitions.length > 0) partitions.push(`of${this.#partitionCount}`);
    const ranges = merge([
      ...this.#failedKeyless,
      ...keyless.map(([first, last]): Range => [Math.max(first, this.#keylessCount + 1), last]),
    ]);
    return [Math.max(from, unread), ...partitions, ...ranges.map(([first, last]) => `k${first}-${last}`)].join(",");
  }
}

/** Sorts ranges of record numbers, joins adjacent ones and drops empty ones. */
function merge(ranges: readonly Range[]): readonly Range[] {
  const merged: Range[] = [];
  for (const [first, last] of ranges.toSorted(([one], [other]) => one - other)) {
    if (first > last) continue;
    const previous = merged.at(-1);
    if (previous?.[1] === first - 1) previous[1] = last;
    else merged.push([first, last]);
  }
  return merged;
}
