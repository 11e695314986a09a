// A consumer's batch and record iterators. An item counts as consumed when the next is requested; a
// record also when the loop exits.

import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ConsumedBatch } from "./consumed-batch.ts";

export interface BatchSource {
  /**
   * Marks the previous batch as consumed and returns the next, or undefined at the end.
   * @param loop identifies the calling iterator.
   * @throws the consumer's error; INVALID_REQUEST while another loop is active.
   */
  take(loop: object): Promise<ConsumedBatch | undefined>;
  /** Whether a batch should still be delivered. False once its partition has been repositioned. */
  isCurrent(batch: ConsumedBatch): boolean;
  /** Marks the current batch as consumed up to `offset`, exclusive. */
  markConsumed(batch: ConsumedBatch, offset: number): void;
  /** Stops the batch's partition after a decoding error. */
  onDecodeError(batch: ConsumedBatch, error: unknown): void;
  close(): void;
}

export class BatchStream implements AsyncIterableIterator<ConsumedBatch> {
  readonly #source: BatchSource;

  constructor(source: BatchSource) {
    this.#source = source;
  }

  async next(): Promise<IteratorResult<ConsumedBatch, undefined>> {
    const batch = await this.#source.take(this);
    return batch === undefined ? { done: true, value: undefined } : { done: false, value: batch };
  }

  return(): Promise<IteratorResult<ConsumedBatch, undefined>> {
    this.#source.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

export class RecordStream implements AsyncIterableIterator<ConsumerRecord> {
  readonly #source: BatchSource;
  #batch: ConsumedBatch | undefined;
  #records: Iterator<ConsumerRecord> | undefined;
  #last: ConsumerRecord | undefined;
  /** The pending request for the next batch. Overlapping `next` calls share it, and take its records in call order. */
  #taking: Promise<void> | undefined;

  constructor(source: BatchSource) {
    this.#source = source;
  }

  async next(): Promise<IteratorResult<ConsumerRecord, undefined>> {
    for (;;) {
      const record = this.#nextOfBatch();
      if (record !== undefined) return { done: false, value: record };
      this.#taking ??= this.#take();
      await this.#taking;
      if (this.#batch === undefined) return { done: true, value: undefined };
    }
  }

  return(): Promise<IteratorResult<ConsumerRecord, undefined>> {
    if (this.#batch !== undefined && this.#last !== undefined)
      this.#source.markConsumed(this.#batch, this.#last.offset + 1);
    this.#source.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #take(): Promise<void> {
    try {
      this.#batch = await this.#source.take(this);
      this.#records = this.#batch?.[Symbol.iterator]();
      this.#last = undefined;
    } finally {
      this.#taking = undefined;
    }
  }

  #nextOfBatch(): ConsumerRecord | undefined {
    const batch = this.#batch;
    if (batch === undefined || this.#records === undefined || !this.#source.isCurrent(batch)) return undefined;
    if (this.#last !== undefined) this.#source.markConsumed(batch, this.#last.offset + 1);
    try {
      const { done, value } = this.#records.next();
      if (done !== true) {
        this.#last = value;
        return value;
      }
    } catch (error) {
      this.#records = undefined;
      this.#source.onDecodeError(batch, error);
      throw error;
    }
    this.#records = undefined;
    return undefined;
  }
}
