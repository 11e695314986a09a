// Counts what became of the records of one `produce`, and keeps the earliest failure.

import { ClusterError, DeliveryError, type Receipt } from "@varve/client";
import type { ErrorCode } from "@varve/model";
import { exitCodes, exitOf } from "../../failures/exit-codes.ts";
import type { InputError } from "./input-record.ts";

export interface Problem {
  readonly line: number;
  readonly code: ErrorCode | undefined;
  readonly message: string;
  readonly isOutcomeKnown: boolean;
  readonly exitCode: number;
}

interface StoredRange {
  readonly partition: number;
  readonly first: number;
  last: number;
}

export class Outcome {
  records = 0;
  bytes = 0;
  failed = 0;
  /** The number of failed records that were sent without a response, and so may be in the log. */
  unknown = 0;
  problem: Problem | undefined;
  readonly #partitions = new Map<number, StoredRange>();

  get partitions(): readonly StoredRange[] {
    return [...this.#partitions.values()].sort((one, other) => one.partition - other.partition);
  }

  addStored({ partition, offset }: Receipt): void {
    this.records += 1;
    if (offset === undefined) return;
    const range = this.#partitions.get(partition);
    if (range === undefined) this.#partitions.set(partition, { partition, first: offset, last: offset });
    else range.last = offset;
  }

  addFailed(error: ClusterError | InputError, line: number): void {
    const isOutcomeKnown = !(error instanceof DeliveryError) || error.outcome === "refused";
    this.failed += 1;
    if (!isOutcomeKnown) this.unknown += 1;
    if (this.problem !== undefined && this.problem.line <= line) return;
    const code = error instanceof ClusterError ? error.code : undefined;
    const message = code === undefined ? error.message : `${error.message} (${code})`;
    this.problem = {
      line,
      code,
      message,
      isOutcomeKnown,
      exitCode: exitCodes[code === undefined ? "failed" : exitOf(code)].code,
    };
  }

  /** Says where the records were stored, as in ` to partition 0, offsets 0 to 999`. */
  where(): string {
    const ranges = this.partitions;
    if (ranges.length === 0) return "";
    if (ranges.length > 1) return ` to ${ranges.length} partitions`;
    return ` to partition ${ranges[0]!.partition}, offsets ${ranges[0]!.first} to ${ranges[0]!.last}`;
  }
}
