// Passes a pipeline's fetched records to its handler, and decides when a transaction has enough.

import type { Offset } from "@varve/model";
import { anySignal, sleep } from "@varve/runtime";
import type { Values } from "../../base/options/options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { AssignedBatch, Member } from "../group/member.ts";
import { TransactionTimeoutError } from "./errors.ts";
import type { OpenTransaction } from "./open-transaction.ts";
import type { pipelineBounds } from "./options.ts";
import type { AttemptResult, PipelineAttempts } from "./pipeline-attempts.ts";
import type { Feed } from "./pipeline-extension.ts";
import type { PipelineInputs } from "./pipeline-inputs.ts";

/** The fetched batch that is being handled. It may span several transactions. */
interface OpenBatch extends AssignedBatch {
  readonly records: Iterator<ConsumerRecord>;
  readonly seekCount: number;
  /**
   * The batch's current record, if its handler has not succeeded yet. It is tried again before the batch's next
   * record.
   */
  unfinished: ConsumerRecord | undefined;
}

export class PipelineFeed implements Feed {
  inHand: ConsumerRecord | undefined;
  timedOut: ConsumerRecord | undefined;
  readonly #member: Member;
  readonly #attempts: PipelineAttempts;
  readonly #limits: Values<typeof pipelineBounds>;
  #open: OpenBatch | undefined;
  /** When the previous transaction stopped taking records (monotonic). */
  #lastEndMs = Number.NEGATIVE_INFINITY;

  constructor(member: Member, attempts: PipelineAttempts, limits: Values<typeof pipelineBounds>) {
    this.#member = member;
    this.#attempts = attempts;
    this.#limits = limits;
  }

  /**
   * Waits until a fetched batch is ready.
   * @returns false if the member is closing, or `signal` aborted first.
   */
  async waitForInput(signal?: AbortSignal): Promise<boolean> {
    while (this.#current === undefined) {
      const taken = await this.#member.take(signal);
      if (taken === undefined) return false;
      if (!this.#member.reader.isCurrent(taken.batch)) continue;
      this.#open = {
        ...taken,
        records: taken.batch[Symbol.iterator](),
        seekCount: taken.partition.seekCount,
        unfinished: undefined,
      };
    }
    return true;
  }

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
    this.#attempts.begin(tx);
    const onAbort = () => {
      this.timedOut = tx.signal.reason instanceof TransactionTimeoutError ? this.inHand : undefined;
      inputs.end();
    };
    tx.signal.addEventListener("abort", onAbort, { once: true });
    for (let count = 0; count < commitRecordsMax && !inputs.ended.aborted;) {
      const nowMs = clock.monotonicMs();
      if (count > 0 && nowMs >= endMs) break;
      const open = this.#current;
      if (open === undefined) {
        if (nowMs >= endMs || !(await this.#waitUntil(this.#lastEndMs + commitIntervalMs, inputs.ended))) break;
      } else if (nowMs >= member.yieldAtMs) {
        await member.yield();
      } else if (!tx.hasSpace) {
        await tx.ready();
      } else {
        const result = await this.#handleNext(open, inputs, nowMs);
        if (result === "backoff" || result === "commit") break;
        if (result !== "exhausted") count += 1;
      }
    }
    this.#lastEndMs = clock.monotonicMs();
  }

  async awaitBackoff(): Promise<void> {
    const { clock } = this.#member.context.ports;
    for (let open = this.#current; open?.unfinished !== undefined; open = this.#current) {
      const leftMs = this.#attempts.retryAtMs(open.partition, open.unfinished.offset) - clock.monotonicMs();
      const ended = anySignal([open.partition.signal, this.#member.closing]);
      if (leftMs <= 0 || ended.aborted) return;
      await sleep(clock, Math.ceil(leftMs), ended).catch(() => {});
    }
  }

  get #current(): OpenBatch | undefined {
    const open = this.#open;
    return open?.partition.state === "active" && open.partition.seekCount === open.seekCount ? open : undefined;
  }

  /**
   * Makes one attempt at the batch's next record.
   * @returns "exhausted" if the batch has no record left, and "backoff" if its next record is not due.
   */
  async #handleNext(
    open: OpenBatch,
    inputs: PipelineInputs,
    nowMs: number,
  ): Promise<AttemptResult | "exhausted" | "backoff"> {
    const progress = inputs.add(open.partition);
    open.unfinished ??= open.records.next().value as ConsumerRecord | undefined;
    const record = open.unfinished;
    if (record === undefined) {
      // Markers, aborted records, compaction and redriven copies leave a gap after the last record.
      progress.offset = open.batch.nextOffset;
      progress.leaderEpoch = open.batch.leaderEpoch;
      this.#open = undefined;
      return "exhausted";
    }
    if (nowMs < this.#attempts.retryAtMs(open.partition, record.offset)) return "backoff";
    let result: AttemptResult;
    this.inHand = record;
    try {
      result = await this.#attempts.attempt(open.partition, record);
    } finally {
      this.inHand = undefined;
    }
    if (result === "again") return result;
    open.unfinished = undefined;
    progress.offset = (record.offset + 1) as Offset;
    progress.leaderEpoch = record.leaderEpoch;
    if (progress.offset === open.batch.nextOffset) this.#open = undefined;
    return result;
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
