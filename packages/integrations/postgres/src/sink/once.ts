// `once`: makes a job's or a record's database writes take effect once, by storing its idempotency key with them.

import { createHash } from "node:crypto";
import { OutageError } from "@varve/client";
import { errorText } from "@varve/runtime";
import { checkFunction, checkNames, checkWhole, invalid } from "../base/options.ts";
import { Database } from "../database/database.ts";
import { isClient } from "../database/drivers.ts";
import { resultOf } from "../database/guard.ts";
import { joinTransaction } from "../database/joined.ts";
import { blameOf, isMissingTable, outage, TransactionError } from "../database/sql-errors.ts";
import type { TransactionOf } from "../database/transaction-of.ts";
import { sinkTables } from "./tables.ts";

/** A job or a consumed record. */
export interface Keyed {
  readonly idempotencyKey: string;
  /** Ends the transaction that `once` has opened. */
  readonly signal?: AbortSignal | undefined;
}

export interface OnceOptions {
  /**
   * Names the effect, so that two groups can each apply the same record. It defaults to the queue's name for a
   * job of `varve.queue`, and is required otherwise.
   */
  readonly scope?: string | undefined;
  /** How long the key is kept. It must outlast the job's retries and its time as a dead letter. Default 30 days. */
  readonly keepMs?: number | undefined;
  /** The schema of the tables from `sinkSql`. By default the connection's `search_path` decides. */
  readonly schema?: string | undefined;
  /** The time limit of the transaction that `once` opens, with the wait for its connection. Default 30,000. */
  readonly timeoutMs?: number | undefined;
}

/** One call of `once` in this many also deletes expired keys, at most twice this number. */
const callsPerCleanup = 100;
let calls = 0;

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
  checkNames("once", options, ["scope", "keepMs", "schema", "timeoutMs"]);
  checkFunction("once", "the third argument", write);
  if (typeof job?.idempotencyKey !== "string") throw invalid("once", "the second argument must be a job or a record");
  const { scope = queueOf(job), keepMs = 30 * 86_400_000, timeoutMs = 30_000 } = options;
  if (typeof scope !== "string" || !/^[^\p{Cc}\p{Cs}]{1,255}$/u.test(scope))
    throw invalid(
      "once",
      "pass a scope of 1 to 255 characters, such as the group's name, since other groups see the same key",
    );
  checkWhole("once", "keepMs", keepMs, 1, 36_600 * 86_400_000);
  checkWhole("once", "timeoutMs", timeoutMs, 100, 86_400_000);
  const statement = insertSql(sinkTables("once", options.schema).keys, calls++ % callsPerCleanup === 0);
  // A key may come from a header, and so have any length and any characters.
  const key = createHash("sha256").update(job.idempotencyKey).digest("base64url");
  const parameter = JSON.stringify({ scope, key, keep_ms: keepMs });
  const run = async (tx: object) => {
    if ((await joinTransaction("once", tx)(statement, parameter)) === 0) return false;
    await resultOf(write(tx as never));
    return true;
  };
  if (!isClient(db)) {
    if (options.timeoutMs !== undefined)
      throw invalid("once", "timeoutMs needs a client; a transaction has its own limit");
    return run(db);
  }
  const { signal } = job;
  return new Database("once", db, timeoutMs).transaction(run, { signal }).catch((error: unknown) => {
    if (signal?.aborted || error instanceof TransactionError || blameOf(error) === "record") throw error;
    if (!isMissingTable(error) || !errorText(error).includes("varve_once")) throw outage(error);
    throw new OutageError("waiting for the tables of once; run sinkSql(), and pass once the same schema", {
      cause: error,
    });
  });
}

function queueOf(job: Keyed): string | undefined {
  const { name, raw } = job as { readonly name?: string; readonly raw?: { readonly topic: string } };
  return name === undefined ? undefined : raw?.topic;
}

function insertSql(keys: string, cleansUp: boolean): string {
  const expired = `SELECT scope, key FROM ${keys} WHERE expires_at < now() ORDER BY expires_at LIMIT ${2 * callsPerCleanup}`;
  const cleanup = `cleaned AS (DELETE FROM ${keys} WHERE (scope, key) IN (${expired} FOR UPDATE SKIP LOCKED)), `;
  return `${cleansUp ? cleanup : ""}added AS (INSERT INTO ${keys} (scope, key, expires_at)
    SELECT scope, key, now() + keep_ms * interval '1 ms'
    FROM json_to_record($2::text::json) AS given(scope text, key text, keep_ms bigint)
    WHERE EXISTS (SELECT FROM joined) ON CONFLICT DO NOTHING RETURNING 1)`;
}
