// The `tx` that a pipeline's handler gets: the open transaction itself, or a buffer in front of it
// that a failed attempt can discard.

import type { JobOptions } from "../../base/records/job-options.ts";
import { copyOf, headerFields, type ProducerRecord } from "../../base/records/producer-record.ts";
import type { Tracing } from "../../base/telemetry/tracing.ts";
import type { OpenTransaction } from "./open-transaction.ts";
import type { PipelineTransaction } from "./options.ts";

/** Output that one handler call may hold back. Beyond it, the call's failure aborts the whole transaction. */
export const stagedBytesMax = 16_777_216;
/** Estimated heap size of a staged record or header, without its bytes. */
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

  /** Passes the output on to the transaction, now and from now on. */
  release(): void {
    this.#state = "released";
    for (const send of this.#sends.splice(0)) void send();
  }

  /**
   * Drops the output, including what the failed call still sends.
   * @returns false if some of it is already in the transaction.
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
   * Holds back records until the attempt succeeds.
   * @returns false if the records do not fit, or are invalid, which the transaction then reports.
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
