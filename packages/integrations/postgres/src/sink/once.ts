// `once`: makes a job's or a record's database writes take effect once, by storing its idempotency key with them.

import { checkFunction } from "../base/options.ts";
import { resultOf } from "../database/guard.ts";
import type { TransactionOf } from "../database/transaction-of.ts";
import { type Keyed, OnceKey, type OnceOptions } from "./once-key.ts";

/**
 * Runs `write` unless it has already committed for this job or record. Concurrent deliveries wait for each other.
 *
 * ```ts
 * await once(pool, job, (db) => db.query("UPDATE accounts SET balance = balance + $1", [job.data.amount]));
 * ```
 * @param db a pool or an ORM's client, on which `once` opens a transaction; or a transaction, as `outbox.in` takes
 * it, which the caller must roll back if `once` rejects.
 * @returns whether `write` ran.
 * @throws {ClusterError} INVALID_CONFIG; {OutageError} with a client, for a failure that the job is not to blame for;
 * {TransactionError}; the errors of the database and of `write`.
 */
export async function once<Db extends object>(
  db: Db,
  job: Keyed,
  write: (db: TransactionOf<Db>) => unknown,
  options: OnceOptions = {},
): Promise<boolean> {
  const key = new OnceKey("once", "keys", job, options, { scope: queueOf(job), keepMs: 30 * 86_400_000 });
  checkFunction("once", "the third argument", write);
  return key.transact(db, async (tx) => {
    if (!(await key.insert(tx))) return false;
    await resultOf(write(tx as never));
    return true;
  });
}

function queueOf(job: Keyed): string | undefined {
  const { name, raw } = (job ?? {}) as { readonly name?: string; readonly raw?: { readonly topic: string } };
  return name === undefined ? undefined : raw?.topic;
}
