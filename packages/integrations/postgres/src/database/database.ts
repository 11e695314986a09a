// Runs statements and transactions on the application's client, within a time limit. No state stays in a
// connection, so transaction pooling is safe.

import type { Attempt } from "../base/background.ts";
import { Scope } from "../base/signals.ts";
import type { JsonRow } from "./adapters.ts";
import type { Driver, Session } from "./driver.ts";
import { driverOf } from "./drivers.ts";
import { Guard } from "./guard.ts";
import { type Foreign, isPglite } from "./pool.ts";
import { blameOf, mistakeIn, outage, RequestTimeout, sqlStateOf, TransactionEnded } from "./sql-errors.ts";

export type Isolation = "read committed" | "repeatable read" | "serializable";

export interface TransactionSettings {
  readonly signal?: AbortSignal | undefined;
  /** By default the database's, since the handler's own SQL may rely on it. */
  readonly isolation?: Isolation | undefined;
  /** Runs Varve's own statements before the handler. */
  readonly prepare?: ((session: Session) => Promise<void>) | undefined;
  /** Called if the transaction is still running after half of its time limit, or 15 s. */
  readonly onSlow?: ((problem: Error, sinceMs: number) => void) | undefined;
}

/** A request is reported as slow after half of its time limit, and at the latest after this long. */
const slowMsMax = 15_000;
let slowRequests = 0;
const noConnection = "waiting for a connection: all of the pool's are in use, or the database does not respond";
const noResponse = "the database has not responded; a table of Varve may be locked";
const swallowedError = "a statement failed and its error was caught, so the transaction was rolled back";

/**
 * A cursor that ties a transaction to Varve. At a COMMIT the server runs the query of each open WITH HOLD cursor, and
 * this one fails. So only Varve, which closes it first, can commit. The cursor exists in no other transaction.
 */
const seal = {
  set: "DECLARE varve_seal CURSOR WITH HOLD FOR SELECT current_setting('only Varve may commit this transaction')",
  check: "MOVE 0 IN varve_seal",
  lift: "CLOSE varve_seal",
};
const noSuchCursor = "34000";
const inFailedTransaction = "25P02";
const inNestedTransaction = "25001";

export class Database {
  readonly #driver: Driver;
  readonly #timeoutMs: number | undefined;
  /** The statements that make the server keep the time limit too. */
  readonly #limits: readonly string[];
  readonly #owner: Attempt | undefined;

  /**
   * Wraps the application's pool, or its ORM's client.
   * @param timeoutMs limits each statement or transaction, with the wait for its connection.
   * @param owner the relay or sink, which is told of slow requests. A wait for a connection ends when it closes.
   * @throws {ClusterError} INVALID_CONFIG
   */
  constructor(call: string, client: object, timeoutMs?: number, owner?: Attempt) {
    this.#driver = driverOf(call, client);
    this.#timeoutMs = timeoutMs;
    // PGlite has no timers, and no connection to leave behind.
    const isServer = !isPglite((client as Foreign).$client ?? client);
    this.#limits = timeoutMs !== undefined && isServer ? [limitsSql(timeoutMs)] : [];
    this.#owner = owner;
  }

  /** Runs one of Varve's own statements in a transaction of its own, at READ COMMITTED. */
  async query<Row>(text: string, values: readonly unknown[], signal?: AbortSignal): Promise<Row[]> {
    const driver = this.#driver;
    const opening = [isolationSql("read committed"), ...this.#limits];
    const rows = await this.#limit({ signal }, undefined, (limited, noteConnected) => {
      const plan = { opening, closing: [], guard: new Guard(), signal: limited, noteConnected, leavesSpare: false };
      if (values.length === 0 && driver.runAlone !== undefined) return driver.runAlone<Row>(plan, text);
      return driver.transact(plan, async ({ run }) => run<Row>(text, values));
    });
    return [...rows];
  }

  /** Runs a query whose one column, `json`, is text, and parses each row. */
  async queryJson<Row>(text: string, values: readonly unknown[], signal?: AbortSignal): Promise<Row[]> {
    const rows = await this.query<JsonRow>(text, values, signal);
    // Kysely's ParseJSONResultsPlugin parses the text itself.
    return rows.map(({ json }) => (typeof json === "string" ? JSON.parse(json) : json) as Row);
  }

  /**
   * Runs the application's handler in a transaction, and commits when it resolves.
   * @throws {OutageError} if the connection has failed; {TransactionError}; or the error of the handler or the commit.
   */
  async transaction<T>(handler: (db: Foreign) => T, settings: TransactionSettings = {}): Promise<Awaited<T>> {
    const { isolation, prepare } = settings;
    const opening = [...(isolation === undefined ? [] : [isolationSql(isolation)]), ...this.#limits, seal.set];
    const guard = new Guard();
    /** What the transaction failed with, before a library could replace it with the error of its ROLLBACK. */
    let failure: { readonly error: unknown } | undefined;
    let hasBegun = false;
    const body = async (session: Session): Promise<Awaited<T>> => {
      hasBegun = true;
      try {
        await prepare?.(session);
        const result = await guard.admit(() => handler(session.handle));
        const { mistake } = guard;
        if (mistake !== undefined) throw mistake;
        return result;
      } catch (error) {
        failure = { error: await explain(error, session, guard) };
        throw failure.error;
      }
    };
    try {
      return await this.#limit(settings, guard, (signal, noteConnected) => {
        const plan = { opening, closing: [seal.lift], guard, signal, noteConnected };
        return this.#driver.transact({ ...plan, leavesSpare: this.#timeoutMs !== undefined }, body);
      });
    } catch (error) {
      if (failure !== undefined) throw failure.error;
      if (settings.signal?.aborted) throw settings.signal.reason;
      const state = hasBegun ? sqlStateOf(error) : undefined;
      if (state === inFailedTransaction) throw new Error(swallowedError);
      if (state === noSuchCursor) throw new TransactionEnded();
      throw mistakeIn(error) ?? (state === undefined || state.startsWith("08") ? outage(error) : error);
    } finally {
      guard.end();
    }
  }

  /** Runs a request with a signal that aborts at the time limit, or if the owner closes before it is connected. */
  async #limit<T>(
    { signal, onSlow }: TransactionSettings,
    guard: Guard | undefined,
    request: (signal: AbortSignal, noteConnected: () => void) => Promise<T>,
  ): Promise<T> {
    const [timeoutMs, owner] = [this.#timeoutMs, this.#owner];
    signal?.throwIfAborted();
    owner?.closing.throwIfAborted();
    using scope = new Scope(signal);
    const sinceMs = Date.now();
    let isConnected = false;
    const awaited = () => (isConnected ? (guard?.awaited ?? noResponse) : noConnection);
    const expire = () =>
      scope.abort(new RequestTimeout(`a database request has not finished in ${timeoutMs} ms: ${awaited()}`));
    let waitKey: string | undefined;
    const reportSlow = () => {
      const error = new Error(awaited());
      owner?.report(error);
      if (onSlow !== undefined) return onSlow(error, sinceMs);
      waitKey = `slow request ${slowRequests++}`;
      owner?.waits.set(waitKey, { error, sinceMs });
    };
    const timer = timeoutMs && setTimeout(expire, timeoutMs);
    const slowTimer = timeoutMs && owner && setTimeout(reportSlow, Math.min(slowMsMax, timeoutMs / 2));
    const stopWaiting = () => isConnected || scope.abort(owner?.closing.reason);
    owner?.closing.addEventListener("abort", stopWaiting);
    try {
      return await request(scope.signal, () => (isConnected = true));
    } finally {
      owner?.closing.removeEventListener("abort", stopWaiting);
      clearTimeout(timer);
      clearTimeout(slowTimer);
      if (waitKey !== undefined) owner?.waits.clear(waitKey);
    }
  }
}

const isolationSql = (isolation: Isolation): string => `SET TRANSACTION ISOLATION LEVEL ${isolation}`;

/**
 * Builds the statement that sets the server's own limits. A process that freezes in a transaction would keep its row
 * locks from its successor, and a backend that waits for a lock would outlive its closed connection.
 */
function limitsSql(timeoutMs: number): string {
  return `SELECT concat(set_config('idle_in_transaction_session_timeout', '${timeoutMs}', true),
    CASE WHEN current_setting('statement_timeout')::interval NOT BETWEEN '1 ms' AND '${timeoutMs} ms'
      THEN set_config('statement_timeout', '${timeoutMs}', true) END,
    CASE WHEN current_setting('client_connection_check_interval', true) = '0' AND version() LIKE '%linux%'
      THEN set_config('client_connection_check_interval', '${Math.min(timeoutMs, 1_000)}', true) END) AS json`;
}

/** Returns the error that best says why a handler has failed, after asking the server about its transaction. */
async function explain(error: unknown, session: Session, guard: Guard): Promise<unknown> {
  // Savepoints that overlap make the statements after them fail in ways that say nothing.
  const isAfterEffect = /^(3B|25P02)/.test(sqlStateOf(error) ?? "");
  let state: string | undefined = inFailedTransaction;
  try {
    await session.run(seal.check, []);
  } catch (problem) {
    // Prisma 7 abandons a transaction whose savepoint it could not end.
    state = sqlStateOf(problem) ?? (isAfterEffect ? inFailedTransaction : undefined);
  }
  if (state === noSuchCursor) return new TransactionEnded();
  if (state !== inFailedTransaction && state !== inNestedTransaction)
    return blameOf(error) === "conflict" ? error : outage(error);
  return (isAfterEffect ? guard.pastMistake : undefined) ?? mistakeIn(error) ?? error;
}
