// Runs statements and transactions on the application's pool, within a time limit. No state stays in a
// connection, so transaction pooling is safe.

import { OutageError } from "@varve/client";
import { invalid } from "../base/options.ts";
import { abandonable, Scope } from "../base/signals.ts";
import { type Connection, isPglite, isPgPool, type PgPool, type Pool } from "./pool.ts";

/**
 * The database could not be reached, or the connection ended. A commit that fails this way may have succeeded.
 * A handler that lets this error pass uses no attempt.
 */
const outage = (cause: unknown): OutageError => new OutageError("waiting for the database", { cause });

/** After a failed statement, PostgreSQL turns COMMIT into a rollback without an error. */
const swallowedError = "a statement failed and its error was caught, so the transaction was rolled back";
const ignore = (): void => {};

export class Database {
  readonly #pool: Pool;
  readonly #timeoutMs: number | undefined;

  /**
   * @param timeoutMs limits each statement or transaction, with the wait for its connection.
   * @throws {ClusterError} INVALID_CONFIG
   */
  constructor(call: string, pool: Pool, timeoutMs?: number) {
    if (!isPgPool(pool) && !isPglite(pool)) throw invalid(call, "expected a Pool of pg, or a PGlite");
    this.#pool = pool;
    this.#timeoutMs = timeoutMs;
  }

  get isEnded(): boolean {
    return isPgPool(this.#pool) ? this.#pool.ending === true : this.#pool.closed;
  }

  /** A pool emits an error when an idle connection ends, and Node exits unless a listener exists. */
  ignoreIdleErrors(): void {
    if (!isPgPool(this.#pool)) return;
    this.#pool.off("error", ignore);
    this.#pool.on("error", ignore);
  }

  /** Runs one statement in a transaction of its own. */
  async query<Row>(text: string, values: readonly unknown[], signal?: AbortSignal): Promise<Row[]> {
    const run = (connection: Connection) => connection.query<Row>(text, [...values]);
    const pool = this.#pool;
    signal?.throwIfAborted();
    return (await (isPgPool(pool) ? this.#withConnection(pool, run, signal) : run(pool))).rows;
  }

  /** Runs a statement whose one column, `json`, is text. Applications change how pg parses other types. */
  async queryJson<Row>(text: string, values: readonly unknown[], signal?: AbortSignal): Promise<Row[]> {
    return (await this.query<{ json: string }>(text, values, signal)).map(({ json }) => JSON.parse(json) as Row);
  }

  /** Commits when `body` resolves. @throws {OutageError} or the error of `body` or of the commit. */
  transaction<T>(body: (connection: Connection) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const pool = this.#pool;
    if (isPgPool(pool)) return this.#withConnection(pool, (connection) => this.#transact(connection, body), signal);
    return pool.transaction(async (tx) => {
      const result = await body(tx);
      await tx.query("SELECT 1").catch(() => Promise.reject(new Error(swallowedError)));
      return result;
    });
  }

  async #transact<T>(connection: Connection, body: (connection: Connection) => Promise<T>): Promise<T> {
    // A process that freezes in a transaction would keep its row locks from its successor.
    const limit = this.#timeoutMs && `; SET LOCAL idle_in_transaction_session_timeout = ${this.#timeoutMs}`;
    try {
      await connection.query(`BEGIN${limit ?? ""}`);
      const result = await body(connection);
      const { command } = (await connection.query("COMMIT")) as { readonly command?: string };
      if (command === "ROLLBACK") throw new Error(swallowedError);
      return result;
    } catch (error) {
      await connection.query("ROLLBACK").catch(() => Promise.reject(outage(error)));
      throw error;
    }
  }

  async #withConnection<T>(
    pool: PgPool,
    use: (connection: Connection) => Promise<T>,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    using scope = new Scope(signal);
    const expire = () => scope.abort(outage(`it has not finished a request in ${this.#timeoutMs} ms`));
    const timer = this.#timeoutMs === undefined ? undefined : setTimeout(expire, this.#timeoutMs);
    const connecting = pool.connect().catch((error: unknown) => Promise.reject(outage(error)));
    try {
      const connection = await abandonable(connecting, scope.signal).catch((error: unknown) => {
        connecting.then((late) => late.release(), ignore);
        throw error;
      });
      connection.on("error", ignore);
      let isSuspect = true;
      try {
        const result = await abandonable(use(connection), scope.signal);
        isSuspect = false;
        return result;
      } finally {
        // An abandoned request may still be running on the connection, and a failover may have made it read-only.
        if (!isSuspect) connection.off("error", ignore);
        connection.release(isSuspect);
      }
    } finally {
      clearTimeout(timer);
    }
  }
}

/** The SQLSTATE of a database error, also of one that a library has wrapped. */
export function sqlStateOf(error: unknown): string | undefined {
  let next = error;
  for (let depth = 0; depth < 4 && next instanceof Object; depth++) {
    const { code, severity, cause } = next as { code?: unknown; severity?: unknown; cause?: unknown };
    if (typeof code === "string" && severity !== undefined) return code;
    next = cause;
  }
  return undefined;
}
