// The `tx` of one transaction: passes records to the producer, and turns any failure into an abort.

import { ClusterError } from "@varve/model";
import type { Settled } from "../../base/errors/errors.ts";
import type { Receipt } from "../../base/receipt.ts";
import type { JobOptions } from "../../base/records/job-options.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { UntypedProducer } from "../producer/untyped-producer.ts";
import type { Transaction } from "./options.ts";
import type { TransactionalId } from "./transactional-id.ts";

const isWhole = Symbol("isWhole");
/**
 * A marker to pass as the options of a transaction's `send`. It puts all the records into one batch, so that they
 * get consecutive offsets.
 */
export const wholeSend = { [isWhole]: true } as JobOptions;

export class OpenTransaction implements Transaction {
  readonly #id: TransactionalId;
  readonly #producer: UntypedProducer;
  readonly #failed = new AbortController();
  /** By topic and partition, the offset of the first record that `send` has stored. */
  readonly #firstOffsets = new Map<string, (number | undefined)[]>();
  #state: "open" | "ended" | "failed" = "open";
  #unsettledSends = 0;
  #onSendsSettled: (() => void) | undefined;

  constructor(id: TransactionalId, producer: UntypedProducer) {
    this.#id = id;
    this.#producer = producer;
  }

  get signal(): AbortSignal {
    return this.#failed.signal;
  }

  /** Whether the transaction still accepts records. */
  get isOpen(): boolean {
    return this.#state === "open";
  }

  get hasSpace(): boolean {
    return this.#producer.hasSpace;
  }

  send(topic: string, record: ProducerRecord, options?: JobOptions): Promise<Receipt>;
  send(topic: string, records: readonly ProducerRecord[], options?: JobOptions): Promise<readonly Receipt[]>;
  send(
    topic: string,
    records: ProducerRecord | readonly ProducerRecord[],
    options?: JobOptions,
  ): Promise<Receipt | readonly Receipt[]>;
  send(
    topic: string,
    records: ProducerRecord | readonly ProducerRecord[],
    options?: JobOptions,
  ): Promise<Receipt | readonly Receipt[]> {
    if (this.#state !== "open") return this.#rejected();
    const producer = this.#producer;
    // The coordinator rejects the commit of a transaction without writes.
    if (!Array.isArray(records) || records.length > 0) this.#id.markUsed();
    if (Array.isArray(records)) producer.checkOptions(options);
    this.#unsettledSends += 1;
    const sent: Promise<Receipt | readonly Receipt[]> = Array.isArray(records)
      ? (options as { [isWhole]?: true } | undefined)?.[isWhole]
        ? producer.sendWhole(topic, records)
        : producer.sendAll(topic, records, options)
      : producer.send(topic, records as ProducerRecord, options);
    // The transaction reports a failure, so the caller may ignore the promise.
    sent.then(this.#sendStored, this.#sendFailed);
    return sent;
  }

  post(topic: string, record: ProducerRecord, settled?: Settled): boolean {
    if (this.#state !== "open") throw this.#whyClosed();
    this.#id.markUsed();
    try {
      return this.#producer.post(topic, record, typeof settled === "function" ? this.#reporting(settled) : settled);
    } catch (error) {
      this.fail(error);
      throw error;
    }
  }

  ready(): Promise<void> {
    if (this.#state !== "open") return this.#rejected();
    const ready = this.#producer.ready({ signal: this.signal });
    ready.catch(() => {});
    return ready;
  }

  /** Whether this open transaction has stored a record that keeps read-committed readers from reaching `offset`. */
  holdsBack(topic: string, partition: number, offset: number): boolean {
    return this.isOpen && (this.#firstOffsets.get(topic)?.[partition] ?? offset) < offset;
  }

  /** Fails the transaction, so that it aborts. Only the first cause counts. */
  fail(error: unknown): void {
    this.#state = "failed";
    this.#failed.abort(error);
  }

  /**
   * Accepts no more records, and resolves when all are stored.
   * @throws the cause of the transaction's failure.
   */
  async flush(): Promise<void> {
    this.signal.throwIfAborted();
    this.#state = "ended";
    await this.#producer.flush({ signal: this.signal });
    // A failed send reports itself a microtask after the producer has settled it.
    if (this.#unsettledSends > 0) {
      await new Promise<void>((resolve) => {
        this.#onSendsSettled = resolve;
      });
    }
    this.signal.throwIfAborted();
  }

  readonly #sendStored = (stored: Receipt | readonly Receipt[]): void => {
    for (const { topic, partition, offset } of "topic" in stored ? [stored] : stored) {
      if (!this.#firstOffsets.has(topic)) this.#firstOffsets.set(topic, []);
      this.#firstOffsets.get(topic)![partition] ??= offset;
    }
    this.#sendSettled();
  };

  #sendSettled(): void {
    this.#unsettledSends -= 1;
    if (this.#unsettledSends === 0) this.#onSendsSettled?.();
  }

  readonly #sendFailed = (error: unknown): void => {
    this.fail(error);
    this.#sendSettled();
  };

  #reporting(settled: Settled): Settled {
    return (error, receipt) => {
      if (error !== undefined) this.fail(error);
      settled(error, receipt);
    };
  }

  /**
   * Returns a rejected promise for a send that comes after the transaction has ended. After a commit, nothing else
   * would report the lost record, so the rejection is deliberately not marked as handled.
   */
  #rejected(): Promise<never> {
    const rejected = Promise.reject(this.#whyClosed());
    if (this.#state === "failed") rejected.catch(() => {});
    return rejected;
  }

  #whyClosed(): unknown {
    if (this.#state === "failed") return this.signal.reason;
    return new ClusterError(
      "INVALID_TXN_STATE",
      "the transaction has ended; send every record before its function returns",
    );
  }
}
