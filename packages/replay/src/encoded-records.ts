// Steps through the records of a fetch without creating objects for them.

import type { Varve } from "@varve/client";
import { batchSize, leaderEpochOf, RecordReader } from "@varve/record";
import { eraOf } from "./era.ts";

export class EncodedRecords {
  readonly reader: RecordReader;
  /**
   * False if `next` has stopped early: at a malformed record, or at a batch that was written after a mirror
   * failover or a restore that followed the replay's start.
   */
  isComplete = true;
  readonly #batches: Uint8Array;
  readonly #lastEra: number;
  #nextAt = 0;

  /**
   * Starts before the first record of a fetch.
   * @param batches whole batches of committed records, whose checksums have been verified.
   */
  constructor(varve: Varve, batches: Uint8Array, lastEra: number) {
    this.reader = new RecordReader(varve.raw.ports.compression);
    this.#batches = batches;
    this.#lastEra = lastEra;
  }

  /** Moves `reader` to the next record. @returns false if there is none to read. */
  next(): boolean {
    try {
      while (!this.reader.next()) {
        const at = this.#nextAt;
        if (at >= this.#batches.length) return false;
        if (eraOf(leaderEpochOf(this.#batches, at)) > this.#lastEra) return this.#stop();
        this.reader.open(this.#batches, at, { verify: false });
        this.#nextAt += batchSize(this.#batches, at);
      }
      return true;
    } catch {
      // The SDK's own decoding meets the same error, and reports it with its place in the log.
      return this.#stop();
    }
  }

  #stop(): false {
    this.isComplete = false;
    return false;
  }
}
