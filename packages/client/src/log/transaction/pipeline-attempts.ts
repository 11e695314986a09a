// Makes one attempt at a pipeline's record, and remembers failed attempts across transactions.

import { isThenable, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { DeliveryError, HandlerError, OutageError } from "../../base/errors/errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { placeOf } from "../../connection/waits/wait-reporter.ts";
import type { Member } from "../group/member.ts";
import type { OwnedPartition } from "../group/owned-partition.ts";
import type { FailurePolicy } from "../run/failure-policy.ts";
import { directView, StagedOutput } from "./handler-transaction.ts";
import type { OpenTransaction } from "./open-transaction.ts";
import type { PipelineHandler, PipelineTransaction } from "./options.ts";

/**
 * The result of one attempt at a record:
 * - finished: the record's output or its dead letter is in the transaction.
 * - commit: the same, and the transaction must end here. The record has aborted an earlier one,
 *   and would do so again after every later abort.
 * - again: the record needs another call, from `retryAtMs` on.
 */
export type AttemptResult = "finished" | "commit" | "again";

/**
 * Identifies what a pipeline's handler is called for within one partition, to count its failed attempts: an input
 * record's offset, or the name of a result such as a closed window.
 */
export type AttemptId = number | string;

interface FailedRecord {
  readonly attempts: number;
  readonly error: unknown;
  readonly next: "retry" | "dead-letter";
  /** The monotonic time of the record's next attempt. */
  readonly retryAtMs: number;
  readonly hasAborted: boolean;
}

function waitKey({ name }: OwnedPartition, id: AttemptId): string {
  return `${name} ${id}`;
}

export class PipelineAttempts {
  /**
   * What the pipeline does after a handler's failure has aborted the current transaction: "end" with an error, or
   * "rewind" to process the transaction's input again. Undefined if no handler failure has aborted it.
   */
  afterAbort: "end" | "rewind" | undefined;
  /**
   * The error to report if the current transaction failed because a dead letter could not be written. It names the
   * input record.
   */
  deadLetterError: HandlerError | undefined;
  /** Returns the record to write to the dead-letter topic for a failed input record. By default, the record itself. */
  letterOf = (record: ConsumerRecord): ConsumerRecord => record;
  /** Whether the failed attempt's changes to the pipeline's state can be rolled back without an abort. */
  canUndo = (): boolean => true;
  readonly #member: Member;
  readonly #handler: PipelineHandler;
  readonly #policy: FailurePolicy;
  /**
   * By partition, the attempt count, last error and next retry time of each record whose handler has failed. They
   * outlast a transaction, but a partition's next owner counts from zero.
   */
  readonly #failed = new WeakMap<OwnedPartition, Map<AttemptId, FailedRecord>>();
  #tx!: OpenTransaction;
  #view!: PipelineTransaction;

  constructor(member: Member, handler: PipelineHandler, policy: FailurePolicy) {
    this.#member = member;
    this.#handler = handler;
    this.#policy = policy;
  }

  /** Sets the transaction in which the following handler calls send their output. */
  begin(tx: OpenTransaction): void {
    this.#tx = tx;
    this.#view = directView(tx);
  }

  /** Forgets why the previous transaction aborted. */
  reset(): void {
    this.afterAbort = undefined;
    this.deadLetterError = undefined;
  }

  /**
   * Throws to abort the current transaction, and marks it so that the pipeline processes its input records again
   * instead of failing.
   */
  rewind(reason: string): never {
    this.afterAbort = "rewind";
    throw new DOMException(reason, "AbortError");
  }

  /** The monotonic time before which the record must not be attempted again. */
  retryAtMs(partition: OwnedPartition, id: AttemptId): number {
    return this.#failed.get(partition)?.get(id)?.retryAtMs ?? Number.NEGATIVE_INFINITY;
  }

  /** Calls the handler once, or dead-letters the record. @throws an error that must abort the transaction. */
  attempt(
    partition: OwnedPartition,
    record: ConsumerRecord,
    id: AttemptId = record.offset,
  ): MaybePromise<AttemptResult> {
    const tx = this.#tx;
    const earlier = this.#failed.get(partition)?.get(id);
    if (earlier?.next === "dead-letter") {
      this.#deadLetter(record, earlier);
      return this.#finish(partition, id, earlier);
    }
    const { context, options } = this.#member;
    const output = this.#policy.isFailFast ? undefined : new StagedOutput(this.#view, context.tracing);
    const attempt = (earlier?.attempts ?? 0) + 1;
    let returned: unknown;
    try {
      returned = context.tracing.handle(this.#handler, record, options.group, attempt, output?.view ?? this.#view);
    } catch (error) {
      returned = Promise.reject(error);
    }
    if (output === undefined && !isThenable(returned)) return this.#succeed(partition, record, id, earlier);
    return Promise.resolve(returned).then(
      () => {
        output?.release();
        return this.#succeed(partition, record, id, earlier);
      },
      (error: unknown) => {
        const isClean = output?.discard() === true && this.canUndo();
        // The abort probably caused the error, so it costs no attempt.
        if (tx.signal.aborted) throw error;
        this.#countFailure(partition, record, id, error, isClean, earlier);
        return "again";
      },
    );
  }

  #succeed(
    partition: OwnedPartition,
    record: ConsumerRecord,
    id: AttemptId,
    earlier: FailedRecord | undefined,
  ): AttemptResult {
    if (earlier !== undefined) this.#policy.outages.succeeded(record);
    return this.#finish(partition, id, earlier);
  }

  #finish(partition: OwnedPartition, id: AttemptId, earlier: FailedRecord | undefined): AttemptResult {
    if (earlier === undefined) return "finished";
    this.#failed.get(partition)!.delete(id);
    this.#member.waits.clear(waitKey(partition, id));
    return earlier.hasAborted ? "commit" : "finished";
  }

  /**
   * Counts a failed attempt, and decides what happens to the record next.
   * @param isClean whether the transaction holds none of the failed attempt's output.
   */
  #countFailure(
    partition: OwnedPartition,
    record: ConsumerRecord,
    id: AttemptId,
    error: unknown,
    isClean: boolean,
    earlier: FailedRecord | undefined,
  ): void {
    const attempt = (earlier?.attempts ?? 0) + 1;
    const { attempts, next, delayMs } =
      error instanceof OutageError
        ? { attempts: attempt - 1, next: "retry" as const, delayMs: this.#policy.outages.report(error, record) }
        : this.#useAttempt(record, error, attempt);
    this.afterAbort = isClean ? undefined : "rewind";
    const retryAtMs = this.#member.context.ports.clock.monotonicMs() + delayMs;
    const ofPartition = this.#failed.get(partition) ?? this.#trackFailures(partition);
    ofPartition.set(id, {
      attempts,
      error,
      next,
      retryAtMs,
      hasAborted: !isClean || earlier?.hasAborted === true,
    });
    if (!partition.signal.aborted) this.#member.waits.set(waitKey(partition, id), { error, ...placeOf(record) });
    if (!isClean)
      throw new HandlerError(record, `attempt ${attempt} failed after part of its output or state was written`, error);
  }

  #trackFailures(partition: OwnedPartition): Map<AttemptId, FailedRecord> {
    const failed = new Map<AttemptId, FailedRecord>();
    this.#failed.set(partition, failed);
    partition.signal.addEventListener("abort", () => {
      for (const id of failed.keys()) this.#member.waits.clear(waitKey(partition, id));
    });
    return failed;
  }

  /**
   * Uses up one of the record's attempts, and decides between a retry and a dead letter.
   * @throws {HandlerError} if the pipeline must end.
   */
  #useAttempt(
    record: ConsumerRecord,
    error: unknown,
    attempts: number,
  ): Pick<FailedRecord, "attempts" | "next"> & { readonly delayMs: number } {
    this.#policy.report(this.#member, error, record, attempts);
    // In force if `nextStep` throws.
    this.afterAbort = "end";
    const next = this.#policy.nextStep(error, record, attempts);
    return { attempts, next, delayMs: next === "retry" ? this.#policy.backoff.delayMs(attempts) : 0 };
  }

  #deadLetter(record: ConsumerRecord, { error, attempts }: FailedRecord): void {
    const tx = this.#tx;
    const deadLetters = this.#policy.deadLetters!;
    deadLetters.sendThrough(tx, this.letterOf(record), error, attempts).catch((cause: unknown) => {
      if (cause instanceof DeliveryError && cause === tx.signal.reason && cause.topic === deadLetters.name)
        this.deadLetterError ??= deadLetters.writeError(record, cause);
    });
  }
}
