// Keeps track of the record at which each of a sink's partitions is stuck, and tells the cluster of it.

import type { ConsumerRecord, WaitReporter } from "@varve/client";
import type { Backlog } from "./backlog.ts";
import { nameOf } from "./positions.ts";

/** A record that has failed, and at which its partition waits. */
export interface Stall {
  readonly offset: number;
  /** When the wait began, on the wall clock. */
  readonly sinceMs: number;
  /** The last failure. */
  error: unknown;
  /** The failures that count towards `deadLetter`. */
  attempts: number;
  /** What the other partitions had left to apply at the first failure that was blamed on the record. */
  backlog: Backlog | undefined;
  /** Whether an operator has asked to skip the record. */
  isSkipped: boolean;
}

export class Stalls {
  readonly #waits: WaitReporter;
  readonly #stalls = new Map<string, Stall>();

  constructor(waits: WaitReporter) {
    this.#waits = waits;
  }

  /** Returns the stall at this record, if it has failed before. */
  at(record: ConsumerRecord): Stall | undefined {
    const stall = this.#stalls.size === 0 ? undefined : this.#stalls.get(nameOf(record));
    return stall?.offset === record.offset ? stall : undefined;
  }

  /** Notes and reports that a transaction that starts with this record has failed, or is slow since `sinceMs`. */
  note(record: ConsumerRecord, error: unknown, sinceMs: number = Date.now()): Stall {
    const { topic, partition, offset } = record;
    const stall = this.at(record) ?? {
      offset,
      sinceMs,
      error,
      attempts: 0,
      backlog: undefined,
      isSkipped: false,
    };
    stall.error = error;
    this.#stalls.set(nameOf(record), stall);
    const skip = () => {
      stall.isSkipped = true;
    };
    this.#waits.set(nameOf(record), { error, topic, partition, offset, sinceMs: stall.sinceMs, skip });
    return stall;
  }

  /** Forgets a partition's stall, once it has advanced or is no longer this member's. */
  clear(name: string): void {
    if (this.#stalls.delete(name)) this.#waits.clear(name);
  }
}
