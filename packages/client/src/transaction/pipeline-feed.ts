// Passes a pipeline's fetched records to its handler, and decides when a transaction has enough.

import type { Offset } from "@varve/model";
import type { ConsumerRecord } from "../consumer/consumer-record.ts";
import type { AssignedBatch, Member } from "../group/member.ts";
import type { Values } from "../options.ts";
import { TransactionTimeoutError } from "./errors.ts";
import type { OpenTransaction } from "./open-transaction.ts";
import type { PipelineHandler, PipelineTransaction, pipelineBounds } from "./options.ts";
import type { PipelineInputs } from "./pipeline-inputs.ts";

/** A batch may span several transactions. */
interface OpenBatch extends AssignedBatch {
  readonly records: Iterator<ConsumerRecord>;
  readonly seekCount: number;
}

const hasSpace: Promise<void> = Promise.resolve();

export class PipelineFeed {
  /** The record of the handler call in progress. */
  inHand: ConsumerRecord | undefined;
  /** The record that was in hand when the current transaction timed out. */
  timedOut: ConsumerRecord | undefined;
  /** The handler has thrown while its transaction could still commit. */
  hasHandlerFailed = false;
  readonly #member: Member;
  readonly #handler: PipelineHandler;
  readonly #limits: Values<typeof pipelineBounds>;
  #open: OpenBatch | undefined;
  /** When the previous transaction stopped taking records (monotonic). */
  #lastEndMs = Number.NEGATIVE_INFINITY;

  constructor(member: Member, handler: PipelineHandler, limits: Values<typeof pipelineBounds>) {
    this.#member = member;
    this.#handler = handler;
    this.#limits = limits;
  }

  /** @returns false if the member is closing, or `signal` aborted first. */
  async waitForInput(signal?: AbortSignal): Promise<boolean> {
    while (this.#current === undefined) {
      const taken = await this.#member.take(signal);
      if (taken === undefined) return false;
      if (!this.#member.reader.isCurrent(taken.batch)) continue;
      this.#open = { ...taken, records: taken.batch[Symbol.iterator](), seekCount: taken.partition.seekCount };
    }
    return true;
  }

  /** Adds the partition of the waiting input to a new transaction. @returns false if it was revoked meanwhile. */
  begin(inputs: PipelineInputs): boolean {
    const open = this.#current;
    this.timedOut = undefined;
    if (open !== undefined) inputs.add(open.partition);
    return open !== undefined;
  }

  /**
   * Handles records for up to the commit interval. When the input runs dry it waits only until one
   * interval after the previous transaction, so that a lone record is committed at once.
   */
  async fill(tx: OpenTransaction, inputs: PipelineInputs): Promise<void> {
    const member = this.#member;
    const { clock } = member.context.ports;
    const { commitIntervalMs, commitRecordsMax } = this.#limits;
    const endMs = clock.monotonicMs() + commitIntervalMs;
    const handlerTx = viewOf(tx);
    const onAbort = () => {
      this.timedOut = tx.signal.reason instanceof TransactionTimeoutError ? this.inHand : undefined;
      inputs.end();
    };
    tx.signal.addEventListener("abort", onAbort, { once: true });
    for (let count = 0; count < commitRecordsMax && !inputs.ended.aborted; ) {
      const nowMs = clock.monotonicMs();
      if (count > 0 && nowMs >= endMs) break;
      const open = this.#current;
      if (open === undefined) {
        if (nowMs >= endMs || !(await this.#waitUntil(this.#lastEndMs + commitIntervalMs, inputs.ended))) break;
      } else if (nowMs >= member.yieldAtMs) {
        await member.yield();
      } else if (!tx.hasSpace) {
        await tx.ready();
      } else if (await this.#handleNext(open, tx, handlerTx, inputs)) {
        count += 1;
      }
    }
    this.#lastEndMs = clock.monotonicMs();
  }

  get #current(): OpenBatch | undefined {
    const open = this.#open;
    return open?.partition.state === "active" && open.partition.seekCount === open.seekCount ? open : undefined;
  }

  /** @returns false if the batch has no record left. */
  async #handleNext(open: OpenBatch, tx: OpenTransaction, handlerTx: PipelineTransaction, inputs: PipelineInputs): Promise<boolean> {
    const progress = inputs.add(open.partition);
    const { done, value: record } = open.records.next();
    if (done) {
      // Markers, aborted records and compaction leave a gap after the last record.
      progress.offset = open.batch.nextOffset;
      progress.leaderEpoch = open.batch.leaderEpoch;
      this.#open = undefined;
      return false;
    }
    this.inHand = record;
    try {
      await this.#handler(record, handlerTx);
    } catch (error) {
      this.hasHandlerFailed = !tx.signal.aborted;
      throw error;
    } finally {
      this.inHand = undefined;
    }
    progress.offset = (record.offset + 1) as Offset;
    progress.leaderEpoch = record.leaderEpoch;
    if (progress.offset === open.batch.nextOffset) this.#open = undefined;
    return true;
  }

  async #waitUntil(timeMs: number, signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#member.context.ports;
    const waiting = new AbortController();
    const stop = () => waiting.abort(null);
    const timer = clock.setTimer(Math.max(0, timeMs - clock.monotonicMs()), stop);
    signal.addEventListener("abort", stop, { once: true });
    const hasInput = await this.waitForInput(waiting.signal);
    timer.cancel();
    signal.removeEventListener("abort", stop);
    return hasInput;
  }
}

function viewOf(tx: OpenTransaction): PipelineTransaction {
  return {
    signal: tx.signal,
    send: (topic, records, options) => {
      // Outside an open transaction, `ready` rejects as `send` would.
      if (tx.isOpen) void tx.send(topic, records, options);
      return tx.isOpen && tx.hasSpace ? hasSpace : tx.ready();
    },
  };
}
