// Watches the statements that a handler sends through its transaction's handle.

import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Foreign } from "./pool.ts";
import { type Branch, type Control, parseControl, Savepoints } from "./savepoints.ts";
import { TransactionError } from "./sql-errors.ts";

const lateStatement =
  "a statement ran after its transaction's function had ended, and was rejected; await every statement in it";
const sharedRollback =
  "a nested transaction rolled back, but other code may have written meanwhile, which would be undone too; run " +
  "nothing beside it, and if it waits for other work, open it with transaction(db, …) or your ORM's tx.transaction";
const openNested = "the handler ended inside a nested transaction; await it, and end it with COMMIT or ROLLBACK";
const lazyQueries = "the handler returned an array of queries, which run only when awaited; pass it to Promise.all";

/** For each transaction, the innermost branch that the running code belongs to. */
const branches = new AsyncLocalStorage<ReadonlyMap<Guard, Branch>>();

export interface Nesting {
  /** Whether the library sends the savepoint's statements past the handle. */
  readonly isHidden: boolean;
  /**
   * Returns the handle for the object that the library passes to the nested function.
   * @param noteRollback must be called if that object rolls a hidden savepoint back while the function goes on.
   */
  handleOf(tx: Foreign, noteRollback: () => void): Foreign;
}

/** Lets statements into a transaction only while its handler runs, and remembers what must keep it from committing. */
export class Guard {
  /** While `ending`, the handler has settled and the statements that it has sent are finishing. */
  #phase: "new" | "open" | "ending" | "ended" = "new";
  readonly #savepoints = new Savepoints();
  #mistake: TransactionError | undefined;
  /** The statements that have not finished, with their SQL. */
  readonly #running = new Map<Promise<unknown>, string>();
  /** Whether the event loop has turned since the last statement finished. Only kept inside a savepoint. */
  #hasPaused = false;
  #pauseTimer: NodeJS.Immediate | undefined;
  #branchesStarted = 0;
  #branchesEnded = 0;
  /** Run if the handler fails, to free the connection of what it has left open. */
  readonly cleanups: (() => void)[] = [];

  /** The reason why the transaction must not commit, once the handler has settled. */
  get mistake(): TransactionError | undefined {
    const isNestedOpen = this.#savepoints.isNestedOpen || this.#branchesEnded < this.#branchesStarted;
    return this.pastMistake ?? (isNestedOpen ? new TransactionError(openNested) : undefined);
  }

  /** A mistake that a statement has made. A handler that has failed may well leave a nested transaction open. */
  get pastMistake(): TransactionError | undefined {
    return this.#savepoints.isInDoubt ? new TransactionError(sharedRollback) : this.#mistake;
  }

  /** Says what the handler is waiting for. Undefined unless it is running. */
  get awaited(): string | undefined {
    if (this.#phase === "new" || this.#phase === "ended") return undefined;
    const [text] = this.#running.values();
    if (text === undefined) return "the handler has not returned";
    return `a statement is slow, or waits for a lock (see pg_stat_activity)${text && `: ${text.slice(0, 200)}`}`;
  }

  /** Runs the handler, and settles like it once the statements that it has sent have finished. */
  async admit<T>(handler: () => T): Promise<Awaited<T>> {
    if (this.#phase === "new") this.#phase = "open";
    try {
      return await resultOf(handler());
    } catch (error) {
      for (const cleanup of this.cleanups) cleanup();
      throw error;
    } finally {
      if (this.#phase === "open") this.#phase = "ending";
      await Promise.allSettled(this.#running.keys());
      // One more turn shows whether code that was not awaited has more to send, as after `forEach(async …)`.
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
    const replacement = this.#note(control);
    clearImmediate(this.#pauseTimer);
    this.#hasPaused = false;
    const sending = Promise.resolve(send(replacement));
    this.#running.set(sending, text);
    try {
      return await sending;
    } catch (error) {
      if (control?.verb === "commit" || control?.verb === "release") this.#savepoints.undoRelease();
      throw error;
    } finally {
      this.#running.delete(sending);
      if (this.#running.size === 0 && this.#savepoints.isAnyOpen)
        this.#pauseTimer = setImmediate(() => (this.#hasPaused = true));
    }
  }

  /**
   * Checks that the running code may still send statements.
   * @throws {TransactionError}
   */
  check(): void {
    const outcome = outcomeOf(branches.getStore()?.get(this));
    if (this.#phase === "open" && outcome === undefined) return;
    const error = new TransactionError(lateStatement);
    // What is left of a nested transaction that has failed must not run, but spoils nothing.
    if (outcome !== "rejected") this.#mistake ??= error;
    throw error;
  }

  /** Wraps a library's method for a nested transaction, so that the statements of its function are known as its own. */
  nested(method: (...args: Foreign[]) => Foreign, { isHidden, handleOf }: Nesting): typeof method {
    return (...args) => {
      if (!args.some((arg) => typeof arg === "function")) return method(...args);
      const outer = branches.getStore();
      const branch: Branch = { parent: outer?.get(this), hasSavepoint: false, outcome: undefined };
      const name = `branch ${this.#branchesStarted++}`;
      const noteHidden = (verb: "savepoint" | "release" | "rollback to") => isHidden && this.#note({ verb, name });
      const watched = (body: Foreign) => async (tx: Foreign) => {
        try {
          const result = await resultOf(body(handleOf(tx, () => noteHidden("rollback to"))));
          branch.outcome = "resolved";
          return result;
        } finally {
          branch.outcome ??= "rejected";
          // Prisma's rollback would overtake them.
          await Promise.allSettled(this.#running.keys());
        }
      };
      return branches.run(new Map(outer).set(this, branch), async () => {
        try {
          // Prisma's savepoint would overtake them, and its rollback then undo them.
          while (isHidden && this.#running.size > 0) await Promise.allSettled(this.#running.keys());
          noteHidden("savepoint");
          const result = await method(...args.map((arg) => (typeof arg === "function" ? watched(arg) : arg)));
          noteHidden("release");
          return result;
        } catch (error) {
          if (this.#phase === "open") for (const verb of ["rollback to", "release"] as const) noteHidden(verb);
          throw error;
        } finally {
          this.#branchesEnded += 1;
        }
      });
    };
  }

  /** Admits a statement, and returns the SQL to send in its place, if any. @throws {TransactionError} */
  #note(control: Control | undefined): string | undefined {
    // A library ends a savepoint after its function has settled.
    if (control === undefined || this.#phase !== "open") this.check();
    const [branch, isConcurrent] = [branches.getStore()?.get(this), this.#running.size > 0];
    try {
      return this.#savepoints.note(control, { branch, isConcurrent, hasPaused: this.#hasPaused });
    } catch (error) {
      this.#mistake ??= error as TransactionError;
      throw error;
    }
  }
}

/**
 * Awaits what a handler has returned. That may be an array of promises, as from `records.map(…)`, and postgres runs an
 * array of its queries in the same way.
 * @throws {TransactionError} for an array of an ORM's queries. They may never have run, and would run again if they have.
 */
export async function resultOf<T>(returned: T): Promise<Awaited<T>> {
  const result = await returned;
  const pending = Array.isArray(result) ? result.filter((item) => typeof item?.then === "function") : [];
  if (pending.length === 0) return result;
  if (!pending.every((item) => item instanceof Promise)) throw new TransactionError(lazyQueries);
  return Promise.all(result as unknown[]) as Promise<Awaited<T>>;
}

/** Returns how the outermost branch around `branch` that has ended did so. */
function outcomeOf(branch: Branch | undefined): Branch["outcome"] {
  return branch && (outcomeOf(branch.parent) ?? branch.outcome);
}
