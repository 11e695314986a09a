// What an application calls on its own client: a transaction, the creation of Varve's tables, and the test for an outage.

import { checkFunction, checkNames, invalid } from "../base/options.ts";
import { adapterOf } from "./adapters.ts";
import { Database, type Isolation } from "./database.ts";
import { nestedKey } from "./handles.ts";
import type { Foreign } from "./pool.ts";
import { blameOf, mistakeIn, sqlStateOf } from "./sql-errors.ts";
import type { TransactionOf } from "./transaction-of.ts";

export interface TransactionOptions {
  /** By default the database's level. */
  readonly isolation?: Isolation | undefined;
  /** Aborting this signal rolls the transaction back, unless its COMMIT has been sent. */
  readonly signal?: AbortSignal | undefined;
}

const isolations: readonly unknown[] = [undefined, "read committed", "repeatable read", "serializable"];
const creationTimeoutMs = 30_000;
const probeTimeoutMs = 5_000;

/**
 * Runs `body` in a transaction, and commits when it resolves. Its handle rejects statements once `body` has ended, and
 * a nested transaction on it is a savepoint. So is this call, if `client` is such a handle of pg or PGlite.
 *
 * ```ts
 * await transaction(pool, async (tx) => {
 *   await tx.query("INSERT INTO orders VALUES ($1)", [id]);
 *   await outbox.in(tx).send(orders, { value: { id } });
 * });
 * ```
 * @throws {OutageError} if the connection fails, and then the commit may have succeeded; {TransactionError}; the errors
 * of `body` and of the commit.
 */
export async function transaction<Client extends object, T>(
  client: Client,
  body: (tx: TransactionOf<Client>) => T,
  options: TransactionOptions = {},
): Promise<Awaited<T>> {
  checkFunction("transaction", "the second argument", body);
  checkNames("transaction", options, ["isolation", "signal"]);
  if (!isolations.includes(options.isolation))
    throw invalid("transaction", `isolation must be one of ${isolations.slice(1).join(", ")}`);
  const nested = (client as Foreign)?.[nestedKey];
  if (nested !== undefined && Object.keys(options).length > 0)
    throw invalid("transaction", "a savepoint takes no options");
  if (nested !== undefined) return nested(body);
  if (adapterOf(client)?.isTransaction(client))
    throw invalid("transaction", "this is a transaction already; nest one with its library's own method");
  return await new Database("transaction", client).transaction(body, options);
}

/** Runs `outbox.sql` or `sinkSql()` through a pool or an ORM's client. */
export async function createTables(client: object, sql: string): Promise<void> {
  await new Database("createTables", client, creationTimeoutMs).query(sql, []);
}

/**
 * Whether a handler's error is the database's fault, and not its job's or record's: by its SQLSTATE, or else because
 * the database does not respond within 5 s. Throw an `OutageError` then, which uses no attempt.
 */
export async function isOutage(client: object, error: unknown): Promise<boolean> {
  const database = new Database("isOutage", client, probeTimeoutMs);
  if (blameOf(error) !== "record") return mistakeIn(error) === undefined;
  // A pooler reports its lost connections as 08P01.
  if (!(sqlStateOf(error) ?? "08").startsWith("08")) return false;
  const [probe] = await Promise.allSettled([database.query("SELECT 'true' AS json", [])]);
  return probe.status === "rejected";
}
