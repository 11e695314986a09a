// The idempotency key that `once` and `onceInStep` store, and the transaction in which they store it.

import { createHash } from "node:crypto";
import { OutageError } from "@varve/client";
import { errorText } from "@varve/runtime";
import { checkNames, checkWhole, invalid } from "../base/options.ts";
import { Database } from "../database/database.ts";
import { isClient } from "../database/drivers.ts";
import { joinTransaction } from "../database/joined.ts";
import { blameOf, isMissingTable, outage, TransactionError } from "../database/sql-errors.ts";
import { sinkTables } from "./tables.ts";

/** A job, a consumed record, or the argument of a step's function. */
export interface Keyed {
  readonly idempotencyKey: string;
  /** Ends the transaction that `once` has opened. */
  readonly signal?: AbortSignal | undefined;
}

export interface OnceOptions {
  /**
   * Names the effect, so that two groups can each apply the same record. It defaults to the queue's name for a
   * job of `varve.queue`, and to "step" in `onceInStep`. It is required otherwise.
   */
  readonly scope?: string | undefined;
  /**
   * How long the key is kept. It must outlast the job's retries, waits and time as a dead letter. Default 30 days,
   * and 400 days in `onceInStep`.
   */
  readonly keepMs?: number | undefined;
  /** The schema of the tables from `sinkSql`. By default the connection's `search_path` decides. */
  readonly schema?: string | undefined;
  /** The time limit of the transaction that `once` opens, with the wait for its connection. Default 30,000. */
  readonly timeoutMs?: number | undefined;
}

/** One call for a table in this many also deletes its expired keys, at most twice this number. */
const callsPerCleanup = 100;
const calls = { keys: 0, steps: 0 };

export class OnceKey {
  /** The quoted SQL name of the key's table. */
  readonly table: string;
  readonly scope: string;
  readonly key: string;
  readonly #call: string;
  readonly #statement: string;
  readonly #keepMs: number;
  readonly #timeoutMs: number | undefined;
  readonly #job: Keyed;

  /** @throws {ClusterError} INVALID_CONFIG */
  constructor(
    call: string,
    table: keyof typeof calls,
    job: Keyed,
    options: OnceOptions,
    defaults: { readonly scope: string | undefined; readonly keepMs: number },
  ) {
    checkNames(call, options, ["scope", "keepMs", "schema", "timeoutMs"]);
    if (typeof job?.idempotencyKey !== "string")
      throw invalid(call, `the second argument must be ${table === "keys" ? "a job or a record" : "the step's own"}`);
    const { scope = defaults.scope, keepMs = defaults.keepMs, timeoutMs } = options;
    if (typeof scope !== "string" || !/^[^\p{Cc}\p{Cs}]{1,255}$/u.test(scope))
      throw invalid(
        call,
        "pass a scope of 1 to 255 characters, such as the group's name, since other groups see the same key",
      );
    checkWhole(call, "keepMs", keepMs, 1, 36_600 * 86_400_000);
    if (timeoutMs !== undefined) checkWhole(call, "timeoutMs", timeoutMs, 100, 86_400_000);
    this.table = sinkTables(call, options.schema)[table];
    this.scope = scope;
    // A key may come from a header, and so have any length and any characters.
    this.key = createHash("sha256").update(job.idempotencyKey).digest("base64url");
    this.#call = call;
    this.#statement = insertSql(this.table, calls[table]++ % callsPerCleanup === 0);
    this.#keepMs = keepMs;
    this.#timeoutMs = timeoutMs;
    this.#job = job;
  }

  /** Waits for any other transaction that has inserted the key. @returns false if one has committed it. */
  async insert(tx: object): Promise<boolean> {
    const parameter = JSON.stringify({ scope: this.scope, key: this.key, keep_ms: this.#keepMs });
    return (await joinTransaction(this.#call, tx)(this.#statement, parameter)) > 0;
  }

  /** Calls `run` with `db` if that is a transaction, and otherwise opens one on it. */
  async transact<T>(db: object, run: (tx: object) => Promise<T>): Promise<T> {
    const call = this.#call;
    if (!isClient(db)) {
      if (this.#timeoutMs !== undefined)
        throw invalid(call, "timeoutMs needs a client; a transaction has its own limit");
      return run(db);
    }
    const { signal } = this.#job;
    return new Database(call, db, this.#timeoutMs ?? 30_000).transaction(run, { signal }).catch((error: unknown) => {
      if (signal?.aborted || error instanceof TransactionError || blameOf(error) === "record") throw error;
      if (!isMissingTable(error) || !/varve_(once|steps)/.test(errorText(error))) throw outage(error);
      throw new OutageError(`waiting for the tables of ${call}; run sinkSql(), and pass ${call} the same schema`, {
        cause: error,
      });
    });
  }
}

function insertSql(keys: string, cleansUp: boolean): string {
  const expired = `SELECT scope, key FROM ${keys} WHERE expires_at < now() ORDER BY expires_at LIMIT ${2 * callsPerCleanup}`;
  const cleanup = `cleaned AS (DELETE FROM ${keys} WHERE (scope, key) IN (${expired} FOR UPDATE SKIP LOCKED)), `;
  return `${cleansUp ? cleanup : ""}added AS (INSERT INTO ${keys} (scope, key, expires_at)
    SELECT scope, key, now() + keep_ms * interval '1 ms'
    FROM json_to_record($2::text::json) AS given(scope text, key text, keep_ms bigint)
    WHERE EXISTS (SELECT FROM joined) ON CONFLICT DO NOTHING RETURNING 1)`;
}
