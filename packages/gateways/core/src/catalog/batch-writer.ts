// Joins small writes to one partition of the catalog (the cluster's key-value store) by group commit: one batch is
// in flight, and the next one is filling.

import { type Clock, turn } from "@varve/runtime";

export type BatchOutcome<Write, Outage> =
  /**
   * The writes to send again, in two halves. A batch is atomic, so they may have been rejected only because of
   * another write.
   */
  | { readonly unsettled: readonly Write[] }
  /**
   * The outcome when the cluster's key-value store is unavailable. Every write of the batch has been given its
   * result.
   */
  | { readonly outage: Outage };

export interface BatchPolicy<Write, Outage> {
  readonly clock: Clock;
  readonly writesMax: number;
  /** The target size of a batch. A single write may exceed it. */
  readonly bytesTarget: number;
  bytesOf(write: Write): number;
  /**
   * Returns a write's key. If this is set, only writes with the same key keep their order: a batch has each key
   * once, and the halves of a split batch are sent concurrently.
   */
  keyOf?(write: Write): string;
  /**
   * Returns a promise that delays the next batch, so that more writes can join it. By default a batch is sent at
   * the end of the event loop turn.
   */
  gather?(waiting: number): Promise<void> | undefined;
  send(batch: readonly Write[]): Promise<BatchOutcome<Write, Outage>>;
  /**
   * Fails a write that was still queued when the cluster's key-value store became unavailable. If sent, it would
   * overtake the failed writes, and wait out its own retries.
   */
  abandon(write: Write, outage: Outage): void;
}

export class BatchWriter<Write, Outage> {
  readonly #policy: BatchPolicy<Write, Outage>;
  readonly #waiting: Write[] = [];
  #isWriting = false;

  constructor(policy: BatchPolicy<Write, Outage>) {
    this.#policy = policy;
  }

  add(write: Write): void {
    this.#waiting.push(write);
    if (!this.#isWriting) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isWriting = true;
    while (this.#waiting.length > 0) {
      await turn(this.#policy.clock);
      await this.#policy.gather?.(this.#waiting.length);
      const outage = await this.#send(this.#takeBatch());
      if (outage !== undefined) for (const write of this.#waiting.splice(0)) this.#policy.abandon(write, outage);
    }
    this.#isWriting = false;
  }

  #takeBatch(): Write[] {
    const { writesMax, bytesTarget, bytesOf, keyOf } = this.#policy;
    const keys = new Set<string>();
    let count = 0;
    let bytes = 0;
    for (const write of this.#waiting) {
      const key = keyOf?.(write);
      bytes += bytesOf(write);
      if (count === writesMax || (count > 0 && bytes > bytesTarget) || (key !== undefined && keys.has(key))) break;
      if (key !== undefined) keys.add(key);
      count += 1;
    }
    return this.#waiting.splice(0, count);
  }

  async #send(batch: readonly Write[]): Promise<Outage | undefined> {
    if (batch.length === 0) return undefined;
    const outcome = await this.#policy.send(batch);
    if ("outage" in outcome) return outcome.outage;
    const half = outcome.unsettled.length >> 1;
    const [first, second] = [outcome.unsettled.slice(0, half), outcome.unsettled.slice(half)];
    if (this.#policy.keyOf !== undefined) {
      const outages = await Promise.all([this.#send(first), this.#send(second)]);
      return outages[0] ?? outages[1];
    }
    const outage = await this.#send(first);
    if (outage === undefined) return this.#send(second);
    for (const write of second) this.#policy.abandon(write, outage);
    return outage;
  }
}
