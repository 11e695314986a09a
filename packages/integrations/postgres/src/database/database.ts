// Runs statements and transactions on the application's pool, within a time limit. No state stays in a
// connection, so transaction pooling is safe.

import { OutageError } from "@varve/client";
import type { Attempt } from "../base/background.ts";
import { invalid } from "../base/options.ts";
import { abandonable, Scope } from "../base/signals.ts";
import { type Connection, isPglite, isPgPool, type PgPool, type Pool, type PooledConnection } from "./pool.ts";

/**
 * Builds the error for a database that could not be reached, or a connection that ended. A commit that fails this
 * way may have succeeded. If a handler lets this error pass, it does not count as a failed attempt.
 */
export const outage = (cause: unknown): OutageError => new OutageError("waiting for the database", { cause });

/** Thrown if a database request has exceeded its time limit, and its connection was closed. */
export class RequestTimeout extends OutageError {}

/** After waiting this long for a database connection, a relay or a sink reports the wait. */
const slowConnectMs = 5_000;
/**
 * The message for a transaction in which a statement's error was caught. PostgreSQL then turns COMMIT into a
 * rollback without an error.
 */
const swallowedError = "a statement failed and its error was caught, so the transaction was rolled back";
const ignore = (): void => {};

export class Database {
  readonly #pool: Pool;
  readonly #timeoutMs: number | undefined;
  readonly #attempt: Attempt | undefined;

  /**
   * Wraps the application's pool.
   * @param timeoutMs limits each statement or transaction, with the wait for its connection.
   * @param attempt the running relay or sink. It is told of long waits for a connection, which end when it closes.
   * @throws {ClusterError} INVALID_CONFIG
   */
  constructor(call: string, pool: Pool, timeoutMs?: number, attempt?: Attempt) {
    if (!isPgPool(pool) && !isPglite(pool)) throw invalid(call, "expected a Pool of pg, or a PGlite");
    this.#pool = pool;
    this.#timeoutMs = timeoutMs;
    this.#attempt = attempt;
    // A pool emits an error when an idle connection ends, and Node exits unless a listener exists.
    if (attempt !== undefined && isPgPool(pool)) {
      pool.off("error", ignore);
      pool.on("error", ignore);
    }
  }

  get isEnded(): boolean {
    return isPgPool(this.#pool) ? this.#pool.ending === true : this.#pool.closed;
  }

  /** Runs one statement in a transaction of its own. */
  async query<Row>(text: string, values: readonly unknown[], signal?: AbortSignal): Promise<Row[]> {
    const run = (connection: Connection) => connection.query<Row>(text, [...values]);
    const pool = this.#pool;
    signal?.throwIfAborted();
    return (await (isPgPool(pool) ? this.#withConnection(pool, run, signal) : run(pool))).rows;
  }

  /**
   * Runs a query whose one column, `json`, is text, and parses each row. Other column types are unreliable, since
   * applications change how pg parses them.
   */
  async queryJson<Row>(text: string, values: readonly unknown[], signal?: AbortSignal): Promise<Row[]> {
    return (await this.query<{ json: string }>(text, values, signal)).map(({ json }) => JSON.parse(json) as Row);
  }

  /**
   * Runs `body` in a database transaction, and commits when it resolves.
   * @throws {OutageError} or the error of `body` or of the commit.
   */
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
    const expire = () =>
      scope.abort(new RequestTimeout(`a database request has not finished in ${this.#timeoutMs} ms`));
    const timer = this.#timeoutMs === undefined ? undefined : setTimeout(expire, this.#timeoutMs);
    try {
      const connection = await this.#connect(pool, scope.signal);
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

  async #connect(pool: PgPool, signal: AbortSignal): Promise<PooledConnection> {
    using scope = new Scope(signal, this.#attempt?.closing);
    const slow = "waiting for a connection: all of the pool's are in use, or the database does not respond";
    const timer = setTimeout(() => this.#attempt?.report(slow), slowConnectMs);
    const connecting = pool.connect().catch((error: unknown) => Promise.reject(outage(error)));
    try {
      return await abandonable(connecting, scope.signal);
    } catch (error) {
      connecting.then((late) => late.release(), ignore);
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }
}
