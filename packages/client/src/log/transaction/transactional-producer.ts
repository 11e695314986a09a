// Runs the transactions of one id, one at a time: begin, body, flush, then commit or abort.

import type { ProducerIdentity, TransactionalProducer as Sender } from "@varve/api";
import { type Codec, hasCode, uuidToText } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { RedriveRole } from "../producer/send-path.ts";
import type { TransactionLink } from "../producer/transaction-link.ts";
import { UntypedProducer } from "../producer/untyped-producer.ts";
import { abortedByCoordinatorError, CommitUnknownError, TransactionTimeoutError } from "./errors.ts";
import { OpenTransaction } from "./open-transaction.ts";
import { TransactionalId, type TransactionContext } from "./transactional-id.ts";

/** The time limit for asking the coordinator to abort a failed transaction. */
const abortMs = 3_000;
/**
 * A record's delivery timeout, as a share of the transaction's. The record times out first, because its error
 * names the cause.
 */
const deliveryShare = 0.9;

export interface TransactionPlan<T> {
  readonly timeoutMs: number;
  readonly compression: Codec;
  readonly signal: AbortSignal;
  /**
   * The function that does the transaction's work. It is awaited until the timeout or `signal`, even after the
   * transaction has failed.
   */
  body(tx: OpenTransaction): T | Promise<T>;
  /** Runs beside the final flush, and may add consumer offsets to the transaction. */
  commitOffsets?(sender: Sender, signal: AbortSignal): Promise<void>;
}

/**
 * The transactional identity and settings with which an `UntypedProducer` was created. That producer is reused after a
 * commit, which keeps its streams and buffers, but never after a failure.
 */
interface Writer extends TransactionLink {
  identity: ProducerIdentity;
  readonly timeoutMs: number;
  readonly compression: Codec;
}

/** The number of characters that a generated transactional id has after its prefix: a dot and a UUID in base64. */
export const generatedSuffixLength = 23;

/** A transactional id that no other producer uses. */
export function generatedId(context: TransactionContext, prefix: string): string {
  return `${prefix}.${uuidToText(context.ports.entropy.bytes(16))}`;
}

export class TransactionalProducer {
  readonly #context: TransactionContext;
  readonly #id: TransactionalId;
  readonly #redrive: RedriveRole | undefined;
  #writing: { readonly writer: Writer; readonly producer: UntypedProducer } | undefined;
  #open: OpenTransaction | undefined;
  #aborting: Promise<void> = Promise.resolve();

  constructor(context: TransactionContext, transactionalId: string, redrive?: RedriveRole) {
    this.#redrive = redrive;
    this.#context = context;
    this.#id = new TransactionalId(context, transactionalId);
  }

  get isFenced(): boolean {
    return this.#id.fenced !== undefined;
  }

  /** Resolves when the abort of the last transaction, which may outlast `run`, has ended. */
  get idle(): Promise<void> {
    return this.#aborting;
  }

  /**
   * Obtains the producer id and epoch for the next transaction, which also ends an earlier transaction whose
   * outcome is unknown. `run` calls this itself.
   */
  async initialize(timeoutMs: number, signal: AbortSignal): Promise<ProducerIdentity> {
    await untilAborted(this.#aborting, signal);
    return this.#id.begin(timeoutMs, signal);
  }

  /**
   * Runs one transaction: begins it, calls its body, and commits or aborts.
   * @throws {CommitUnknownError} Any other error means that the transaction will never commit.
   */
  async run<T>(plan: TransactionPlan<T>): Promise<T> {
    const { signal, timeoutMs } = plan;
    const identity = await this.initialize(timeoutMs, signal);
    signal.throwIfAborted();
    const tx = new OpenTransaction(this.#id, this.#producerFor(plan, identity));
    this.#open = tx;
    try {
      const result = await this.#fill(tx, plan, identity);
      if (this.#id.isUsed) await this.#id.commit(signal);
      return result;
    } catch (error) {
      if (error instanceof CommitUnknownError && !tx.signal.aborted) throw error;
      tx.fail(error);
      throw await this.#abort(error, signal);
    } finally {
      this.#open = undefined;
    }
  }

  /** Frees the streams and buffers, and fails unacknowledged records. The id remains usable. */
  release(): void {
    this.#writing?.producer.close({ signal: AbortSignal.abort() }).catch(() => {});
    this.#writing = undefined;
  }

  /** Runs the body, and resolves when everything that it sent is stored. */
  async #fill<T>(tx: OpenTransaction, plan: TransactionPlan<T>, identity: ProducerIdentity): Promise<T> {
    const { signal, timeoutMs } = plan;
    const stopped = Promise.withResolvers<never>();
    const stop = (reason: unknown) => {
      tx.fail(reason);
      stopped.reject(reason);
    };
    const onAbort = () => stop(signal.reason);
    const timer = this.#context.ports.clock.setTimer(timeoutMs, () =>
      stop(new TransactionTimeoutError(this.#id.name, timeoutMs)),
    );
    signal.addEventListener("abort", onAbort, { once: true });
    try {
      const result = await Promise.race([stopped.promise, (async () => plan.body(tx))()]);
      await Promise.all([tx.flush(), this.#commitOffsets(tx, plan, identity)]);
      tx.signal.throwIfAborted();
      return result;
    } catch (error) {
      tx.fail(error);
      throw tx.signal.reason;
    } finally {
      timer.cancel();
      signal.removeEventListener("abort", onAbort);
    }
  }

  async #commitOffsets(tx: OpenTransaction, plan: TransactionPlan<unknown>, identity: ProducerIdentity): Promise<void> {
    if (plan.commitOffsets === undefined || tx.signal.aborted) return;
    this.#id.markUsed();
    await plan.commitOffsets({ transactionalId: this.#id.name, ...identity }, tx.signal);
  }

  /**
   * Aborts the transaction after a failure.
   * @returns the error to report.
   */
  async #abort(cause: unknown, signal: AbortSignal): Promise<unknown> {
    if (!this.#id.isUsed) return cause;
    this.release();
    this.#aborting = withDeadline(this.#context.ports.clock, abortMs, "aborting", undefined, (within) =>
      this.#id.abort(within),
    );
    await untilAborted(this.#aborting, signal).catch(() => {});
    // A partition leader cannot tell a timeout from a successor; only the coordinator can.
    if (!hasCode(cause, "INVALID_PRODUCER_EPOCH")) return cause;
    return this.#id.fenced ?? abortedByCoordinatorError(this.#id.name, cause);
  }

  #producerFor({ timeoutMs, compression }: TransactionPlan<unknown>, identity: ProducerIdentity): UntypedProducer {
    if (this.#writing?.writer.timeoutMs === timeoutMs && this.#writing.writer.compression === compression) {
      this.#writing.writer.identity = identity;
      return this.#writing.producer;
    }
    this.release();
    const writer: Writer = {
      write: { transactionalId: this.#id.name, protocol: 2 },
      identity,
      timeoutMs,
      compression,
      sending: (id) => this.#id.markSent(id),
      failed: (error) => {
        if (this.#writing?.writer === writer) this.#open?.fail(error);
      },
    };
    const producer = new UntypedProducer(
      this.#context,
      { compression, deliveryTimeoutMs: Math.floor(timeoutMs * deliveryShare) },
      () => {},
      writer,
      this.#redrive,
    );
    this.#writing = { writer, producer };
    return producer;
  }
}
