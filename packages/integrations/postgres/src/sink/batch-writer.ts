// Applies one fetched batch in transactions. When the handler fails, it halves the batch until the failing record
// is alone. A failure that is no record's fault uses no attempt.

import { type ConsumedBatch, type ConsumerRecord, HandlerError, InvalidRecordError, OutageError } from "@varve/client";
import { messageOf } from "../base/options.ts";
import { sleep } from "../base/signals.ts";
import { type Database, sqlStateOf } from "../database/database.ts";
import type { Connection } from "../database/pool.ts";
import type { SinkHandler, SinkSettings } from "./options.ts";
import { nameOf, type Position, type Positions } from "./positions.ts";

/** A member's view of one of its partitions. */
export interface Cursor {
  /** What the member has last read from the database or written to it. */
  stored: Position | undefined;
  /** Whether a transaction is in progress, so that the database may be ahead of `stored`. */
  isWriting: boolean;
}

export interface WriterContext {
  readonly settings: SinkSettings;
  readonly handler: SinkHandler;
  readonly database: Database;
  readonly positions: Positions;
  /** Ends the waits between attempts. A transaction in progress finishes. */
  readonly signal: AbortSignal;
  report(error: unknown): void;
}

/** The waits before a record's second and third attempt. */
const backoffsMs = [200, 400];
const conflictsMax = 10;
/**
 * The SQLSTATEs that blame the database or the deployment: the connection, a read-only standby, the login, a
 * missing table, column or permission, resources, a lock's timeout, a shutdown and I/O.
 */
const outageStates = /^(08|25006|25P03|28|3D|3F|42|53|55P03|57P|58|XX)/;

/** An error of the application's function, or of the commit, at which deferred constraints are checked. */
class Rejected extends Error {}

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

  /** @throws {HandlerError} for a record that cannot be applied. After any other error the sink starts again. */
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

  /** @param end the index in the fetched batch after the last of `records`. */
  async #apply(records: readonly object[], end: number): Promise<void> {
    const { handler, signal } = this.#context;
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.#commit(end, (db) => handler([...records] as never, db));
      } catch (error) {
        if (!(error instanceof Rejected)) throw error;
        signal.throwIfAborted();
        if (records.length > 1) break;
        if (attempt === backoffsMs.length) return this.#giveUp(end - 1, error.cause);
        await sleep(backoffsMs[attempt]!, signal);
      }
    }
    const half = Math.ceil(records.length / 2);
    await this.#apply(records.slice(0, half), end - records.length + half);
    await this.#apply(records.slice(half), end);
  }

  async #giveUp(at: number, cause: unknown): Promise<void> {
    const { deadLetter } = this.#context.settings;
    const record = this.#records[at]!;
    if (deadLetter === undefined)
      throw new HandlerError(record, "the record failed, and the sink has no deadLetter", cause);
    await this.#commit(at + 1, (db) => deadLetter(record, cause, db)).catch((error: unknown) => {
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
        const state = sqlStateOf(error) ?? "";
        // Class 40 is a deadlock or a serialization failure.
        if (state.startsWith("40")) {
          if (conflicts === conflictsMax) throw error;
        } else if (!hasMoved || error instanceof OutageError || outageStates.test(state)) throw error;
        else throw new Rejected("", { cause: error });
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
