// Inserts rows into the application's own transaction, and makes sure that they cannot commit without it.

import { invalid } from "../base/options.ts";
import { adapterOf, libraryNames } from "./adapters.ts";
import { hasEnded } from "./drizzle-endings.ts";
import type { Foreign } from "./pool.ts";

/**
 * Inserts rows, and resolves with their number.
 * @param steps common table expressions. The last is `added`: an INSERT on the condition that `joined` has a row, which
 * returns one for each that it adds. They take `parameter` as `$2`.
 */
export type Insert = (steps: string, parameter: string) => Promise<number>;

/**
 * Makes the commit wait for the WAL, and for synchronous replicas. Otherwise a job could be acked, or a record sent,
 * for a transaction that a crash then loses.
 */
const durably =
  "CASE WHEN current_setting('synchronous_commit') IN ('off', 'local') THEN set_config('synchronous_commit', 'on', true) END";

/**
 * A statement that is queued behind a ROLLBACK would commit by itself, and only the server knows. A statement on its
 * own has no transaction id before its first write, so `joined` has a row only if an earlier statement has taken one.
 * The result gives the id; with it as `$1`, a second try succeeds exactly if it is in the same transaction.
 */
const insertSql = (steps: string): string => `WITH joined AS MATERIALIZED (
    SELECT ${durably} AS commit_mode WHERE pg_current_xact_id_if_assigned()::text LIKE $1::text), ${steps}
  SELECT CASE WHEN EXISTS (SELECT FROM joined) THEN (SELECT count(*) FROM added)::text
    ELSE to_json(pg_current_xact_id()::text)::text END AS json`;

/**
 * Returns a function that inserts rows in the transaction `db`.
 * @throws {ClusterError} INVALID_CONFIG unless `db` is a transaction of a known library that has not ended. So does
 * the function.
 */
export function joinTransaction(call: string, db: Foreign): Insert {
  const adapter = adapterOf(db);
  if (adapter === undefined) throw invalid(call, `expected a transaction of ${libraryNames}`);
  const outside = () =>
    invalid(call, "db is not in a transaction; pass the transaction's own object, and await the call before it ends");
  // A pool of pg gives a client a new `release` each time that it lends it.
  const loanOf = () => (adapter.name === "driver" ? db.release : undefined);
  const loan = loanOf();
  const check = () => {
    if (!adapter.isTransaction(db) || loanOf() !== loan || (adapter.name === "drizzle" && hasEnded(db)))
      throw outside();
  };
  check();
  return async (steps, parameter) => {
    const tryIn = async (transactionId: string): Promise<number | string> => {
      check();
      const [row] = await adapter.run(db, insertSql(steps), [transactionId, parameter]);
      return JSON.parse(row!.json);
    };
    const first = await tryIn("%");
    const count = typeof first === "number" ? first : await tryIn(first);
    if (typeof count !== "number") throw outside();
    return count;
  };
}
