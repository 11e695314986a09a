// Watches the statements that a handler sends through its transaction's handle.

import { setImmediate as nextTurn } from "node:timers/promises";
import { parseControl, Savepoints } from "./savepoints.ts";
import { TransactionError } from "./sql-errors.ts";

const lateStatement =
  "a statement ran after its handler had ended, and was rejected; await every statement before the handler returns";
const sharedRollback =
  "a nested transaction rolled back while other statements were running, which would undo them too; " +
  "run nested transactions one after another, or let their errors end the handler";
const openNested = "the handler ended inside a nested transaction; await it, and end it with COMMIT or ROLLBACK";

/** Lets statements into a transaction only while its handler runs, and remembers what must keep it from committing. */
export class Guard {
  /** While `ending`, the handler has settled and the statements that it has sent are finishing. */
  #phase: "new" | "open" | "ending" | "ended" = "new";
  readonly #savepoints = new Savepoints();
  readonly #isBatch: boolean;
  #mistake: TransactionError | undefined;
  #running = 0;
  #onIdle: (() => void) | undefined;
  /** Whether the event loop has turned since the last statement finished. Only kept inside a savepoint. */
  #hasPaused = false;
  #pauseTimer: NodeJS.Immediate | undefined;
  #libraryNestings = 0;

  /**
   * Creates the guard of one transaction.
   * @param isBatch whether the handler has several records. Any pause then counts as an overlap of statements,
   * since a doubt only costs a split of the batch.
   */
  constructor(isBatch: boolean) {
    this.#isBatch = isBatch;
  }

  /** The reason why the transaction must not commit, once the handler has settled. */
  get mistake(): TransactionError | undefined {
    if (this.#savepoints.isInDoubt) return new TransactionError(sharedRollback);
    const isNestedOpen = this.#savepoints.isNestedOpen || this.#libraryNestings > 0;
    return this.#mistake ?? (isNestedOpen ? new TransactionError(openNested) : undefined);
  }

  /** Runs the handler, and settles like it once the statements that it has sent have finished. */
  async admit<T>(handler: () => T): Promise<Awaited<T>> {
    if (this.#phase === "new") this.#phase = "open";
    try {
      return await handler();
    } finally {
      if (this.#phase === "open") this.#phase = "ending";
      if (this.#running > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
      // One more turn shows whether a branch that was not awaited has more to send, as after `forEach(async …)`.
      await nextTurn();
      this.end();
    }
  }

  /** Rejects all further statements. */
  end(): void {
    this.#phase = "ended";
  }

  /**
   * Sends one of the handler's statements.
   * @param send sends the statement, or the given SQL in its place.
   * @returns undefined for a control statement before or after the handler: a library that is bound to the handle
   * sends its own BEGIN and COMMIT there, which are dropped.
   */
  async run<T>(text: string, send: (replacement: string | undefined) => PromiseLike<T>): Promise<T | undefined> {
    const control = parseControl(text);
    if (control !== undefined && (this.#phase === "new" || this.#phase === "ended")) return undefined;
    let replacement: string | undefined;
    try {
      if (this.#phase !== "open") throw new TransactionError(lateStatement);
      const isSuspect = this.#isBatch || (control?.verb === "begin" && this.#savepoints.isNestedOpen);
      const isOverlap = this.#running > 0 || (this.#hasPaused && isSuspect && this.#isSendingMore(control?.verb));
      if (control !== undefined) replacement = this.#savepoints.apply(control, isOverlap);
      else if (isOverlap) this.noteOverlap();
    } catch (error) {
      this.#mistake ??= error as TransactionError;
      throw error;
    }
    clearImmediate(this.#pauseTimer);
    this.#hasPaused = false;
    this.#running += 1;
    try {
      return await send(replacement);
    } finally {
      if (--this.#running === 0) this.#noteIdle();
    }
  }

  /** Notes a statement that runs beside another, where `run` cannot see it. */
  noteOverlap(): void {
    this.#savepoints.noteOverlap();
  }

  /** Follows a nested transaction whose savepoint the library sets by itself. */
  async nest<T>(run: () => PromiseLike<T>): Promise<T> {
    const name = `library ${this.#libraryNestings++}`;
    const note = (verb: "savepoint" | "release" | "rollback to") =>
      this.#savepoints.apply({ verb, name }, this.#running > 0);
    note("savepoint");
    try {
      return await run();
    } catch (error) {
      note("rollback to");
      throw error;
    } finally {
      note("release");
      this.#libraryNestings -= 1;
    }
  }

  /** Whether a statement could be another branch's work. The end of a savepoint, after a pause, is not. */
  #isSendingMore(verb: string | undefined): boolean {
    return verb === undefined || verb === "begin" || verb === "savepoint";
  }

  #noteIdle(): void {
    this.#onIdle?.();
    if (this.#savepoints.isAnyOpen) this.#pauseTimer = setImmediate(() => (this.#hasPaused = true));
  }
}
