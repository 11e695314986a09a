// Decides whether a record that the handler keeps failing is to blame. A new constraint or a bug in the handler
// fails every record, and would otherwise empty the topic into deadLetter.

import { OutageError } from "@varve/client";
import type { Connection } from "../database/pool.ts";
import { blameOf, isNullViolation } from "../database/sql-errors.ts";

/** When this many records fail in a row, they go to deadLetter only once a later record passes. */
const suspiciousLength = 3;

/** The records of one partition that the handler has failed since it last applied one. */
export class FailureStreak {
  /** The offset of the last record that has used all its attempts, whether it went to deadLetter or not. */
  judgedOffset = -1;
  /**
   * The offset of the last record that the handler was tried on. All records from the first failed one to just
   * before it have failed.
   */
  #triedOffset = -1;
  #length = 0;
  #hasPassed = false;

  /** Whether a record after `offset` still has to be tried, of those up to `lastOffset`. */
  needsTrial(offset: number, lastOffset: number): boolean {
    return lastOffset > Math.max(offset, this.#triedOffset) && !this.#hasPassedAfter(offset);
  }

  /** Notes that the record at `offset` has used all its attempts. */
  failed(offset: number): void {
    this.judgedOffset = offset;
    this.#note(offset, false);
  }

  /**
   * Tries later records one by one, until one passes or `untilMs` comes. Their writes are rolled back.
   * @param apply runs the handler on one record.
   * @throws a failure that is no record's fault.
   */
  async tryLater<Record extends { readonly offset: number }>(
    db: Connection,
    later: AsyncIterable<Record>,
    apply: (record: Record) => unknown,
    untilMs: number,
  ): Promise<void> {
    await db.query("SAVEPOINT varve_trial");
    for await (const record of later) {
      if (record.offset <= this.#triedOffset) continue;
      const hasPassed = await passes(db, () => apply(record));
      await db.query("ROLLBACK TO SAVEPOINT varve_trial");
      this.#note(record.offset, hasPassed);
      if (hasPassed || performance.now() > untilMs) return;
    }
  }

  /** Whether the record at `offset`, which has failed with `cause`, may go to deadLetter. */
  isToBlame(offset: number, cause: unknown): boolean {
    // A missing value is far more often a column that the handler does not know, so one such failure is enough.
    return this.#hasPassedAfter(offset) || (this.#length < suspiciousLength && !isNullViolation(cause));
  }

  #hasPassedAfter(offset: number): boolean {
    return this.#hasPassed && this.#triedOffset > offset;
  }

  #note(offset: number, hasPassed: boolean): void {
    if (offset <= this.#triedOffset) return;
    this.#triedOffset = offset;
    this.#hasPassed = hasPassed;
    if (!hasPassed) this.#length += 1;
  }
}

async function passes(db: Connection, apply: () => unknown): Promise<boolean> {
  try {
    await apply();
    // This also fails if the handler has caught a statement's error.
    await db.query("SET CONSTRAINTS ALL IMMEDIATE");
    return true;
  } catch (error) {
    if (error instanceof OutageError || blameOf(error) !== "record") throw error;
    return false;
  }
}
