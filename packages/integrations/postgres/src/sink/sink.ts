// `sink`: applies records to PostgreSQL exactly once.

import { ClusterError, type GroupRun, type Varve } from "@varve/client";
import { type Attempt, runInBackground } from "../base/background.ts";
import { checkFunction } from "../base/options.ts";
import { Database } from "../database/database.ts";
import { driverOf } from "../database/drivers.ts";
import { TransactionEnded } from "../database/sql-errors.ts";
import type { TransactionOf } from "../database/transaction-of.ts";
import { DeadLetterPacer } from "./dead-letter-pacer.ts";
import { runMember } from "./member.ts";
import { type SinkHandler, type SinkOptions, sinkOptionNames, sinkSettings, type Topics } from "./options.ts";
import { SinkError } from "./position-checks.ts";
import { Positions } from "./positions.ts";

/**
 * Calls `handler` with batches of records, each in a transaction that also stores their offsets. It waits out
 * outages of the database and of the cluster, and records that it cannot apply.
 * The tables come from `sinkSql()`.
 *
 * ```ts
 * sink(varve, pool, { id: "totals", topics: orders }, async (records, db) => {
 *   for (const { value } of records) await db.query("UPDATE totals SET sum = sum + $1", [value.amount]);
 * });
 * ```
 * @param client a pool, or an ORM's client, whose own transaction object the handler then gets.
 * @returns a run that resolves after `close()`. It rejects with a `SinkError` if the log does not continue at a stored
 * position, and with a `TransactionError` if the handler's SQL has ended the transaction.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function sink<const T extends Topics, Client extends object>(
  varve: Varve,
  client: Client,
  options: SinkOptions<T, TransactionOf<Client>>,
  handler: SinkHandler<T, TransactionOf<Client>>,
): GroupRun {
  const settings = sinkSettings("sink", options as unknown as SinkOptions, sinkOptionNames);
  const { label } = settings;
  checkFunction(label, "the handler", handler);
  // Rejects anything but a client now, and not in the first attempt.
  driverOf(label, client);
  const batchSize = { current: settings.batchSize };
  const pacer = new DeadLetterPacer();
  const attempt = (given: Attempt) => {
    const limited = new Database(label, client, settings.timeoutMs, given);
    const positions = new Positions(limited, settings.tables, settings.id);
    const { closing: signal, markReady, report } = given;
    const member = { varve, settings, database: limited, positions, batchSize, pacer, signal, markReady, report };
    return runMember({ ...member, waits: given.waits, handler: handler as SinkHandler });
  };
  const waiter = { kind: "sink", name: settings.id, topics: [...settings.topics.keys()] } as const;
  return runInBackground({ name: label, varve, waiter, attempt, isFatal, client }, options);
}

/** Whether only a change to the application, or an operator's decision, gets the sink past this error. */
function isFatal(error: unknown): boolean {
  if (error instanceof TransactionEnded || error instanceof SinkError) return true;
  return error instanceof ClusterError && /^INVALID_(CONFIG|GROUP_ID|TOPIC_EXCEPTION)$/.test(error.code);
}
