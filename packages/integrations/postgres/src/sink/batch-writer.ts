// Applies one fetched batch in transactions. When one fails while the database responds, it halves the batch until
// the failing record is alone. That record's partition then waits, while the others go on.

import {
  type ConsumedBatch,
  type ConsumerRecord,
  InvalidRecordError,
  type Varve,
  type WaitReporter,
} from "@varve/client";
import { errorText } from "@varve/runtime";
import { sleep } from "../base/signals.ts";
import type { Database, TransactionSettings } from "../database/database.ts";
import type { Session } from "../database/driver.ts";
import type { Connection } from "../database/pool.ts";
import { blameOf, TransactionEnded, TransactionError } from "../database/sql-errors.ts";
import { withoutSizeLimit } from "../outbox/writer.ts";
import { type IsShrinking, watchBacklog } from "./backlog.ts";
import type { DeadLetterPacer } from "./dead-letter-pacer.ts";
import type { SinkHandler, SinkSettings } from "./options.ts";
import { nameOf, type Position, type Positions } from "./positions.ts";

/** A sink's state for one of its assigned partitions. */
export interface Cursor {
  /** The partition's position as this sink last read it from the database, or wrote it. */
  stored: Position | undefined;
  /** Whether a transaction is in progress, so that the database may be ahead of `stored`. */
  isWriting: boolean;
  stall?: Stall | undefined;
}

/** The record at which a partition waits, since its transaction has failed or is slow. */
interface Stall {
  readonly offset: number;
  /** When the wait began, on the wall clock. */
  readonly sinceMs: number;
  error: unknown;
  /** The failures that count towards `deadLetter`. */
  attempts: number;
  isBacklogShrinking?: IsShrinking;
  /** Whether an operator has asked to skip the record. */
  isSkipped?: true;
}

export interface WriterContext {
  readonly varve: Varve;
  readonly settings: SinkSettings;
  readonly handler: SinkHandler;
  readonly database: Database;
  readonly positions: Positions;
  /** The most records for one transaction. It falls below the option while transactions time out. */
  readonly batchSize: { current: number };
  /**
   * The backoffs between dead letters. They are kept when the sink rejoins its group, so a rebalance does not
   * reset them.
   */
  readonly pacer: DeadLetterPacer;
  readonly waits: WaitReporter;
  /** Aborts the waits between attempts to apply records. A transaction in progress finishes. */
  readonly signal: AbortSignal;
  report(error: unknown): void;
}

/** The waits before a record's second and third attempt. */
const backoffsMs = [200, 400];
/** The wait before any other retry of a record. */
const retryMs = 1_000;
const conflictsMax = 10;

/** Thrown to pause a partition whose next record has failed. It must be read again from the stored position. */
export class Held extends Error {
  readonly holdMs: number;

  constructor(holdMs: number) {
    super("the partition waits");
    this.holdMs = holdMs;
  }
}

/** A transaction that has failed after the database had begun it. */
interface Failure {
  readonly error: unknown;
  readonly durationMs: number;
}

export class BatchWriter {
  readonly #context: WriterContext;
  readonly #cursor: Cursor;
  readonly #batch: ConsumedBatch;
  readonly #records: readonly ConsumerRecord[];

  constructor(context: WriterContext, cursor: Cursor, batch: ConsumedBatch) {
    this.#context = context;
    this.#cursor = cursor;
    this.#batch = batch;
    this.#records = batch.records;
  }

  /**
   * Applies the fetched batch to the database. After any other error than `Held`, the sink starts again.
   * @throws {Held} if the partition must wait.
   */
  async write(): Promise<void> {
    const { settings } = this.#context;
    const records = this.#records;
    // Retention may pass transaction markers too, which must not look like skipped records.
    if (records.length === 0) return this.#pass(0);
    const topic = settings.topics.get(this.#batch.topic);
    let valid: object[] = [];
    for (const [at, record] of records.entries()) {
      const stall = this.#stallAt(record);
      if (stall?.isSkipped) {
        await this.#skip(at, stall);
        continue;
      }
      try {
        valid.push(topic === undefined ? record : await topic.decode(record));
      } catch (error) {
        if (!(error instanceof InvalidRecordError)) throw error;
        if (valid.length > 0) await this.#apply(valid, at);
        valid = [];
        await this.#onInvalid(at, error);
        continue;
      }
      if (valid.length === settings.batchSize || at === records.length - 1 || stall !== undefined) {
        await this.#apply(valid, at + 1);
        valid = [];
      }
    }
  }

  /**
   * Applies records in one transaction, or else in halves.
   * @param end the index in the fetched batch after the last of `records`.
   */
  async #apply(records: readonly object[], end: number): Promise<void> {
    if (records.length <= this.#context.batchSize.current && (await this.#applyWhole(records, end))) return;
    const half = Math.ceil(records.length / 2);
    await this.#apply(records.slice(0, half), end - records.length + half);
    await this.#apply(records.slice(half), end);
  }

  /**
   * Tries to apply records in one transaction.
   * @returns false if they must be applied in smaller parts.
   */
  async #applyWhole(records: readonly object[], end: number): Promise<boolean> {
    const { handler, settings, batchSize, pacer, report } = this.#context;
    const startMs = performance.now();
    const first = this.#records[end - records.length]!;
    const onSlow = (problem: Error, sinceMs: number) => this.#noteStall(first, problem, sinceMs);
    const failure = await this.#commit(end, (db) => handler([...records] as never, db), onSlow);
    if (failure === undefined) {
      pacer.noteApplied(nameOf(this.#batch));
      if (2 * records.length > batchSize.current && performance.now() - startMs < settings.timeoutMs / 4)
        batchSize.current = Math.min(settings.batchSize, 2 * batchSize.current);
      return true;
    }
    if (records.length === 1) {
      await this.#onFailed(end - 1, failure);
      return true;
    }
    // The halves may succeed, and the sink would then be slow without a word.
    if (failure.error instanceof TransactionError) report(`${failure.error.message}. Trying smaller batches`);
    if (blameOf(failure.error) === "timeout") {
      batchSize.current = Math.ceil(records.length / 2);
      this.#noteStall(first, failure.error);
      const remedy = "trying smaller batches. If this recurs, lower batchSize or raise the time limit";
      report(`in ${nameOf(first)} from offset ${first.offset}: ${errorText(failure.error)}; ${remedy}`);
    }
    return false;
  }

  /** Passes a record that has failed by itself to `deadLetter`, if it has used its attempts. @throws {Held} otherwise. */
  async #onFailed(at: number, { error, durationMs }: Failure): Promise<void> {
    const { varve, settings, positions, pacer, signal } = this.#context;
    const record = this.#records[at]!;
    const partition = nameOf(record);
    const stall = this.#noteStall(record, error);
    // A slow failure leaves the other partitions half of the time.
    const holdMs = Math.max(retryMs, durationMs);
    if (blameOf(error) !== "record") throw this.#held(record, error, holdMs, "It is tried again until it succeeds");
    const backoffMs = pacer.runningBackoffMs(partition, performance.now());
    if (backoffMs !== undefined) {
      const advice = `Its records fail in a row. Correct the table or the handler, or it goes to deadLetter within ${backoffMs / 1_000} s`;
      throw this.#held(record, error, holdMs, advice);
    }
    stall.isBacklogShrinking ??= await watchBacklog(record, varve, settings.topics.keys());
    if (stall.isBacklogShrinking(await positions.read(signal))) throw new Held(backoffsMs[0]!);
    if (stall.attempts < backoffsMs.length) throw new Held(backoffsMs[stall.attempts++]!);
    if (settings.deadLetter === undefined) throw this.#held(record, error, holdMs, this.#skipAdvice(record));
    await this.#giveUp(at, error);
    pacer.noteDeadLetter(partition, performance.now());
  }

  /** Passes a record that fails its schema to `deadLetter`, once it is old enough. @throws {Held} until then. */
  async #onInvalid(at: number, error: InvalidRecordError): Promise<void> {
    const { settings } = this.#context;
    const record = this.#records[at]!;
    const ageMs = Date.now() - Math.min(record.timestamp, this.#noteStall(record, error).sinceMs);
    if (settings.deadLetter !== undefined && ageMs >= settings.schemaWaitMs) return this.#giveUp(at, error);
    throw this.#held(record, error, retryMs, `A newer instance may accept it. ${this.#skipAdvice(record)}`);
  }

  /** Passes a record to `deadLetter`. @throws {Held} if that fails. */
  async #giveUp(at: number, cause: unknown): Promise<void> {
    const record = this.#records[at]!;
    const failure = await this.#deadLetter(at, cause);
    if (failure === undefined) return;
    const error = new Error(`deadLetter has failed: ${errorText(failure.error)}`, { cause: failure.error });
    this.#noteStall(record, error);
    throw this.#held(record, error, Math.max(retryMs, failure.durationMs), this.#skipAdvice(record));
  }

  /** Skips a record for an operator. It goes to `deadLetter`, if that takes it. */
  async #skip(at: number, { error }: Stall): Promise<void> {
    const { settings, report } = this.#context;
    if (settings.deadLetter !== undefined) {
      const failure = await this.#deadLetter(at, error);
      if (failure === undefined) return;
      // A failure that will pass must not cost the letter.
      if (!["record", "program"].includes(blameOf(failure.error)))
        throw new Held(Math.max(retryMs, failure.durationMs));
    }
    await this.#pass(at + 1);
    report(`${nameOf(this.#batch)} offset ${this.#records[at]!.offset} was skipped, as an operator has asked`);
  }

  async #deadLetter(at: number, cause: unknown): Promise<Failure | undefined> {
    const { settings, report } = this.#context;
    const record = this.#records[at]!;
    const write = (db: Connection) => withoutSizeLimit(() => settings.deadLetter!(record, cause, db));
    const failure = await this.#commit(at + 1, write);
    if (failure === undefined)
      report(new Error(`${nameOf(record)} offset ${record.offset} went to deadLetter: ${errorText(cause)}`, { cause }));
    return failure;
  }

  /** Stores the position after the first `end` records, and writes nothing else. */
  async #pass(end: number): Promise<void> {
    const failure = await this.#commit(end, () => {});
    if (failure !== undefined) throw failure.error;
  }

  #stallAt({ offset }: ConsumerRecord): Stall | undefined {
    return this.#cursor.stall?.offset === offset ? this.#cursor.stall : undefined;
  }

  /** Notes that the partition waits at this record, and tells the cluster. */
  #noteStall(record: ConsumerRecord, error: unknown, sinceMs: number = Date.now()): Stall {
    const { topic, partition, offset } = record;
    const stall: Stall = Object.assign(this.#stallAt(record) ?? { offset, sinceMs, attempts: 0 }, { error });
    this.#cursor.stall = stall;
    const skip = () => (stall.isSkipped = true);
    this.#context.waits.set(nameOf(record), { error, topic, partition, offset, sinceMs: stall.sinceMs, skip });
    return stall;
  }

  /** Tells the application that a partition waits at this record, and returns the error that pauses it. */
  #held(record: ConsumerRecord, cause: unknown, holdMs: number, advice: string): Held {
    const message = `${nameOf(record)} waits at offset ${record.offset}: ${errorText(cause)}. ${advice}`;
    this.#context.report(new Error(message, { cause }));
    return new Held(holdMs);
  }

  #skipAdvice({ topic, partition, offset }: ConsumerRecord): string {
    const command = `varve group skip ${this.#context.settings.id} --topic ${topic} --partition ${partition} --offset ${offset}`;
    return `To go on without it, run ${command}`;
  }

  /**
   * Commits what `write` does, with the position after the first `end` records.
   * @throws if the database did not get as far as `write`, or the handler has ended the transaction.
   */
  async #commit(
    end: number,
    write: (db: Connection) => unknown,
    onSlow?: TransactionSettings["onSlow"],
  ): Promise<Failure | undefined> {
    const { database, positions, waits, signal } = this.#context;
    const cursor = this.#cursor;
    const to = this.#positionAfter(end);
    for (let conflicts = 0; ; conflicts++) {
      signal.throwIfAborted();
      const startMs = performance.now();
      let hasMoved = false;
      const prepare = async (session: Session) => {
        await positions.move(session, cursor.stored, to);
        hasMoved = true;
      };
      cursor.isWriting = true;
      try {
        await database.transaction(write, { prepare, onSlow });
        cursor.stored = to;
        cursor.stall = undefined;
        waits.clear(nameOf(to));
        return undefined;
      } catch (error) {
        if (blameOf(error) !== "conflict" || conflicts === conflictsMax) {
          if (!hasMoved || error instanceof TransactionEnded) throw error;
          return { error, durationMs: performance.now() - startMs };
        }
      } finally {
        cursor.isWriting = false;
      }
      await sleep(Math.random() * 2 ** conflicts, signal);
    }
  }

  #positionAfter(end: number): Position {
    const batch = this.#batch;
    const last = end === this.#records.length ? undefined : this.#records[end - 1]!;
    const [next, leaderEpoch] = last ? [last.offset + 1, last.leaderEpoch] : [batch.nextOffset, batch.leaderEpoch];
    return {
      topic: batch.topic,
      partition: batch.partition,
      topicId: batch.topicId!,
      next,
      leaderEpoch: leaderEpoch ?? null,
    };
  }
}
