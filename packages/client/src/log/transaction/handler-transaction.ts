// The `tx` that a pipeline's handler gets: the open transaction itself, or a buffer in front of it
// that a failed attempt can discard.

import type { JobOptions } from "../../base/records/job-options.ts";
import { copyOf, headerFields, type ProducerRecord } from "../../base/records/producer-record.ts";
import type { Tracing } from "../../base/telemetry/tracing.ts";
import type { OpenTransaction } from "./open-transaction.ts";
import type { PipelineTransaction } from "./options.ts";

/**
 * The most bytes of one pipeline handler call's output that are buffered until the call succeeds. More goes
 * straight into the transaction, so that a failure of the call then aborts the whole transaction.
 */
export const stagedBytesMax = 16_777_216;
/** The estimated heap size of a buffered output record or header of a pipeline's handler, without its bytes. */
const objectBytes = 200;

const hasSpace: Promise<void> = Promise.resolve();

export function directView(tx: OpenTransaction): PipelineTransaction {
  return {
    signal: tx.signal,
    send: (topic, records, options) => {
      // Outside an open transaction, `ready` rejects as `send` would.
      if (tx.isOpen) void tx.send(topic, records, options);
      return tx.isOpen && tx.hasSpace ? hasSpace : tx.ready();
    },
  };
}

/**
 * Holds back what one handler call sends, so that a failed attempt can be discarded without aborting the
 * transaction.
 */
export class StagedOutput {
  readonly view: PipelineTransaction;
  readonly #direct: PipelineTransaction;
  readonly #tracing: Tracing;
  #state: "staging" | "released" | "discarded" = "staging";
  #sends: (() => Promise<void>)[] = [];
  #bytes = 0;

  constructor(direct: PipelineTransaction, tracing: Tracing) {
    this.#direct = direct;
    this.#tracing = tracing;
    this.view = { signal: direct.signal, send: (topic, records, options) => this.#send(topic, records, options) };
  }

  /**
   * Sends the handler call's buffered records in the transaction, and stops buffering, so that its later sends go
   * there directly.
   */
  release(): void {
    this.#state = "released";
    for (const send of this.#sends.splice(0)) void send();
  }

  /**
   * Drops the buffered records of a failed handler call, and any that it sends later.
   * @returns false if some of its records are already in the transaction, which must then abort.
   */
  discard(): boolean {
    const wasStaging = this.#state === "staging";
    this.#state = "discarded";
    this.#sends = [];
    return wasStaging;
  }

  #send(
    topic: string,
    records: ProducerRecord | readonly ProducerRecord[],
    options: JobOptions | undefined,
  ): Promise<void> {
    if (this.#state === "discarded") return hasSpace;
    if (this.#state === "staging") {
      if (!this.view.signal.aborted && this.#stage(topic, records, options)) return hasSpace;
      this.release();
    }
    return this.#direct.send(topic, records, options);
  }

  /**
   * Buffers records that a handler call sends, until the call succeeds.
   * @returns false if the records exceed the buffer or are invalid. They then go to the transaction, which reports
   * invalid ones.
   */
  #stage(topic: string, records: ProducerRecord | readonly ProducerRecord[], options: JobOptions | undefined): boolean {
    const copies: ProducerRecord[] = [];
    try {
      for (const record of [records].flat()) {
        this.#bytes += sizeOf(record);
        if (this.#bytes > stagedBytesMax) return false;
        copies.push(copyOf(record));
      }
    } catch {
      return false;
    }
    const copied = options && { ...options };
    if (copies.length > 0) this.#sends.push(this.#tracing.bind(() => this.#direct.send(topic, copies, copied)));
    return true;
  }
}

function sizeOf({ key, value, headers = [] }: ProducerRecord): number {
  let bytes = objectBytes + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headerFields(headers)) bytes += objectBytes + header.key.length + (header.value?.length ?? 0);
  return bytes;
}
