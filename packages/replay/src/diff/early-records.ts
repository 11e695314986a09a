// Lines up two ranges that start at the same time. That time is a position, so the source's range may hold older
// records. A filtered or repartitioned copy can have them before its own position for the time.

import type { Context } from "../context.ts";
import { Hash } from "../hash.ts";
import type { Fingerprint, Side } from "./fingerprints.ts";

/** Collects the source's selected records that are older than the start of its range. */
export class EarlyRecords {
  readonly #fromMs: number;
  readonly #countMax: number;
  readonly #hashes = new Set<number>();
  #oldestMs: number;

  /** Creates an empty collection. Only the first `countMax` records are kept, since only a copy's first ones matter. */
  constructor(fromMs: number, countMax: number) {
    this.#fromMs = fromMs;
    this.#oldestMs = fromMs;
    this.#countMax = countMax;
  }

  note(record: Fingerprint): void {
    if (record.timestamp >= this.#fromMs || this.#hashes.size >= this.#countMax) return;
    this.#hashes.add(timedHash(record));
    this.#oldestMs = Math.min(this.#oldestMs, record.timestamp);
  }

  /** Adds the copies of these records to the target's range, and no other record. */
  async widen({ varve, signal }: Context, target: Side): Promise<Side> {
    if (this.#hashes.size === 0) return target;
    const { topic, partitions, isolation } = target.range;
    const starts = new Map(partitions.map(({ partition, from }) => [partition, from]));
    const oldest = this.#oldestMs < 0 ? "earliest" : { timestamp: this.#oldestMs };
    const found = await varve.admin.listOffsets(topic, oldest, { partitions: [...starts.keys()], isolation, signal });
    const widened = partitions.map((each, at) => ({
      ...each,
      from: Math.min(each.from, found[at]!.offset ?? each.from),
    }));
    return {
      ...target,
      range: { ...target.range, partitions: widened },
      isCompared: (record) => record.offset >= starts.get(record.partition)! || this.#hashes.has(timedHash(record)),
    };
  }
}

function timedHash({ hash, timestamp }: Fingerprint): number {
  return new Hash().number(hash).number(timestamp).value;
}
