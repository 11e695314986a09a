// Applies one fetched batch in transactions. When the handler fails, it halves the batch until the failing record
// is alone. A failure that is no record's fault uses no attempt.

import { type ConsumedBatch, type ConsumerRecord, HandlerError, InvalidRecordError, OutageError } from "@varve/client";
import { messageOf } from "../base/options.ts";
import { sleep } from "../base/signals.ts";
import { type Database, RequestTimeout } from "../database/database.ts";
import type { Connection } from "../database/pool.ts";
import { type Blame, blameOf } from "../database/sql-errors.ts";
import { withoutSizeLimit } from "../outbox/writer.ts";
import type { DeadLetterPacer } from "./dead-letter-pacer.ts";
import type { SinkHandler, SinkSettings } from "./options.ts";
import { nameOf, type Position, type Positions } from "./positions.ts";

/** A sink's state for one of its assigned partitions. */
export interface Cursor {
  /** The partition's position as this sink last read it from the database, or wrote it. */
  stored: Position | undefined;
  /** Whether a transaction is in progress, so that the database may be ahead of `stored`. */
  isWriting: boolean;
}

export interface WriterContext {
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
  /** Aborts the waits between attempts to apply records. A transaction in progress finishes. */
  readonly signal: AbortSignal;
  report(error: unknown): void;
}

/** The waits before a record's second and third attempt. */
const backoffsMs = [200, 400];
const conflictsMax = 10;

/**
 * Thrown to pause a partition whose next record fails during the backoff between dead letters. The partition must
 * be read again from the stored position.
 */
export class Held extends Error {}
/** Wraps an error of the application's function, or of the commit, at which deferred constraints are checked. */
class Rejected extends Error {}
/** Thrown if a transaction has exceeded `timeoutMs`, or a statement the server's `statement_timeout`. */
class TooSlow extends Error {}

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
   * Applies the fetched batch to the database. After an error other than those below, the sink starts again.
   * @throws {HandlerError} for a record that cannot be applied; {Held} if the partition must wait.
   */
  async write(): Promise<void> {
    const { settings } = this.#context;
    const records = this.#records;
    // Retention may pass transaction markers too, which must not look like skipped records.
    if (records.length === 0) return this.#commit(0, () => {});
    const topic = settings.topics.get(this.#batch.topic);
    let valid: object[] = [];
    for (const [at, record] of records.entries()) {
      try {
        valid.push(topic === undefined ? record : await topic.decode(record));
      } catch (error) {
        if (!(error instanceof InvalidRecordError)) throw error;
        if (valid.length > 0) await this.#apply(valid, at);
        valid = [];
        await this.#giveUp(at, error);
      }
      if (valid.length === settings.batchSize || (valid.length > 0 && at === records.length - 1)) {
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
   * Tries to apply records in one transaction. A single failing record is retried, and then passed to
   * `deadLetter`.
   * @returns false if the records must be applied in smaller parts.
   */
  async #applyWhole(records: readonly object[], end: number): Promise<boolean> {
    const { handler, settings, batchSize, pacer, signal, report } = this.#context;
    const partition = nameOf(this.#batch);
    for (let attempt = 0; ; attempt++) {
      signal.throwIfAborted();
      const startMs = performance.now();
      try {
        await this.#commit(end, (db) => handler([...records] as never, db));
        pacer.noteApplied(partition);
        if (2 * records.length > batchSize.current && performance.now() - startMs < settings.timeoutMs / 4)
          batchSize.current = Math.min(settings.batchSize, 2 * batchSize.current);
        return true;
      } catch (error) {
        if (error instanceof TooSlow && records.length > 1) {
          batchSize.current = Math.ceil(records.length / 2);
          report(`${error.message}; trying smaller batches. If this recurs, lower batchSize or raise the time limit`);
          return false;
        }
        if (!(error instanceof Rejected)) throw error;
        if (records.length > 1) return false;
        this.#holdDuringBackoff(end - 1, error.cause);
        if (attempt === backoffsMs.length) {
          await this.#giveUp(end - 1, error.cause);
          pacer.noteDeadLetter(partition, performance.now());
          return true;
        }
        await sleep(backoffsMs[attempt]!, signal);
      }
    }
  }

  /**
   * Pauses the partition if the failed record at index `at` must wait for the backoff between dead letters.
   * @throws {Held} in that case.
   */
  #holdDuringBackoff(at: number, cause: unknown): void {
    const partition = nameOf(this.#batch);
    const backoffMs = this.#context.pacer.runningBackoffMs(partition, performance.now());
    if (backoffMs === undefined) return;
    const problem = `${partition} waits at offset ${this.#records[at]!.offset}, since its records fail in a row`;
    const remedy = `Correct the table or the handler, or the record goes to deadLetter within ${backoffMs / 1_000} s`;
    throw new Held(`${problem}: ${messageOf(cause)}. ${remedy}`, { cause });
  }

  async #giveUp(at: number, cause: unknown): Promise<void> {
    const { deadLetter } = this.#context.settings;
    const record = this.#records[at]!;
    if (deadLetter === undefined)
      throw new HandlerError(record, "the record failed, and the sink has no deadLetter", cause);
    const write = (db: Connection) => withoutSizeLimit(() => deadLetter(record, cause, db));
    await this.#commit(at + 1, write).catch((error: unknown) => {
      throw error instanceof Rejected ? new HandlerError(record, "the sink's deadLetter failed", error.cause) : error;
    });
    this.#context.report(
      new Error(`${nameOf(record)} offset ${record.offset} went to deadLetter: ${messageOf(cause)}`, { cause }),
    );
  }

  /** Commits what `write` does, with the position after the first `end` records. @throws {Rejected} */
  async #commit(end: number, write: (db: Connection) => unknown): Promise<void> {
    const { database, positions, signal } = this.#context;
    const cursor = this.#cursor;
    const to = this.#positionAfter(end);
    for (let conflicts = 0; ; conflicts++) {
      let hasMoved = false;
      cursor.isWriting = true;
      try {
        await database.transaction(async (db) => {
          await positions.move(db, cursor.stored, to);
          hasMoved = true;
          await write(db);
        });
        cursor.stored = to;
        return;
      } catch (error) {
        const blame = blameOf(error);
        if (blame !== "conflict" || conflicts === conflictsMax) throw hasMoved ? this.#classify(error, blame) : error;
      } finally {
        cursor.isWriting = false;
      }
      await sleep(Math.random() * 2 ** conflicts, signal);
    }
  }

  #classify(cause: unknown, blame: Blame): Error {
    if (blame === "record" && !(cause instanceof OutageError)) return new Rejected("", { cause });
    const message = `in ${nameOf(this.#batch)} from offset ${this.#cursor.stored?.next ?? this.#batch.from}: ${messageOf(cause)}`;
    return new (blame === "timeout" || cause instanceof RequestTimeout ? TooSlow : Error)(message, { cause });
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
