// Reads a queue's delivery limit from its settings, and keeps it up to date.

import { failureOf } from "@varve/model";
import type { Clock } from "@varve/runtime";

const limitAgeMsMax = 5_000;

/** A queue's `share.delivery.count.limit`, which an operator may change at any time. */
export class DeliveryLimit {
  /** Infinity if there is none, or before the first `load`. */
  count: number = Number.POSITIVE_INFINITY;
  readonly #clock: Clock;
  readonly #readSettings: () => Promise<Readonly<Record<string, string>>>;
  #read: { readonly atMs: number; readonly done: Promise<void> } | undefined;

  constructor(clock: Clock, readSettings: () => Promise<Readonly<Record<string, string>>>) {
    this.#clock = clock;
    this.#readSettings = readSettings;
  }

  /** Reads the limit, unless it has just done so. A failure keeps the known one. */
  load(): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#read === undefined || nowMs - this.#read.atMs >= limitAgeMsMax)
      this.#read = { atMs: nowMs, done: this.#load().catch((error) => void failureOf(error)) };
    return this.#read.done;
  }

  /** As `load`, in the background. Does nothing before the first `load`. */
  refresh(): void {
    if (this.#read !== undefined) void this.load();
  }

  async #load(): Promise<void> {
    const limit = Number((await this.#readSettings())["share.delivery.count.limit"]);
    this.count = limit > 0 ? limit : Number.POSITIVE_INFINITY;
  }
}
