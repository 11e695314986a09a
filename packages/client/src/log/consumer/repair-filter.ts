// Applies a partition's running repair to the records that a group member fetches.

import type { PartitionRepair } from "@varve/api";
import { encodeUtf8 } from "@varve/model";
import { type RecordHeader, repairHeader } from "@varve/record";
import { OffsetSet } from "../../base/records/offset-set.ts";

export class RepairFilter {
  readonly id: string;
  readonly until: number;
  readonly #leaderEpoch: number;
  readonly #finished: OffsetSet;
  readonly #renewed: OffsetSet;
  readonly #header: RecordHeader;

  constructor({ id, until, leaderEpoch, finished, renewed }: PartitionRepair) {
    this.id = id;
    this.until = until;
    this.#leaderEpoch = leaderEpoch;
    this.#finished = OffsetSet.parse(finished);
    this.#renewed = OffsetSet.parse(renewed);
    this.#header = { key: repairHeader, value: encodeUtf8(id) };
  }

  /** Whether the group has finished all records from `from` to below `to`, and does not get them again. */
  skips(from: number, to: number, leaderEpoch: number): boolean {
    return leaderEpoch <= this.#leaderEpoch && this.#finished.nextAbsent(from) >= to;
  }

  /** Returns the headers with which a record is delivered. */
  headersOf(offset: number, stored: readonly RecordHeader[]): readonly RecordHeader[] {
    return this.#renewed.has(offset) ? [...stored, this.#header] : stored;
  }
}
