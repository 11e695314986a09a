// Runs statements and transactions on the application's pool, within a time limit. No state stays in a
// connection, so transaction pooling is safe.

import { OutageError } from "@varve/client";
import type { Attempt } from "../base/background.ts";
import { invalid } from "../base/options.ts";
import { abandonable, Scope } from "../base/signals.ts";
import { type Connection, isPglite, isPgPool, type PgPool, type Pool, type PooledConnection } from "./pool.ts";

/**
 * The database could not be reached, or the connection ended. A commit that fails this way may have succeeded.
 * A handler that lets this error pass uses no attempt.
 */
export const outage = (cause: unknown): OutageError => new OutageError("waiting for the database", { cause });

/** A request has exceeded its time limit, and its connection was closed. */
export class RequestTimeout extends OutageError {}

/** A relay or a sink reports that it has waited this long for a connection. */
const slowConnectMs = 5_000;
/** After a failed statement, PostgreSQL turns COMMIT into a rollback without an error. */
const swallowedError = "a statement failed and its error was caught, so the transaction was rolled back";
const ignore = (): void => {};

export class Database {
  readonly #pool: Pool;
  readonly #timeoutMs: number | undefined;
  readonly #attempt: Attempt | undefined;

  /**
   * @param timeoutMs limits each statement or transaction, with the wait for its connection.
   * @param attempt of a relay or a sink. It hears of long waits for a connection, which end when it closes.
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
