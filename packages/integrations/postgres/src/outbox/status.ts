// What an operator sees of an outbox, and the remedies. They need only the database.

import type { WaitReporter } from "@varve/client";
import { sleep } from "../base/signals.ts";
import type { Database } from "../database/database.ts";
import { readState } from "./relay-store.ts";
import { type OutboxTables, rowColumns } from "./tables.ts";
import { stopMessage, type Term } from "./takeover.ts";

export interface OutboxStatus {
  /** The number of committed rows that wait to be sent, including those behind a failed row of their key. */
  readonly backlog: number;
  /** The age of the oldest waiting row, or 0. Alert on this. */
  readonly oldestAgeMs: number;
  /** The number of rows that are set aside because the cluster has rejected them. */
  readonly failed: number;
  /** Why rows are not being sent, if they are not. */
  readonly problem: string | undefined;
}

/** A row that the cluster has rejected. */
export interface FailedRow {
  readonly id: string;
  readonly topic: string;
  /** The record's key as UTF-8, or undefined if it has none. */
  readonly key: string | undefined;
  readonly error: string;
  readonly failedAt: Date;
}

/** A relay counts as absent after this long without renewing its lease. The active one does so every 2 s. */
const silentAfterSeconds = 30;
const failedRowsMax = 1_000;
const reportIntervalMs = 5_000;
/** A backlog without any error is reported once its oldest row has this age. */
const behindAfterMs = 60_000;

export async function readStatus(
  database: Database,
  tables: OutboxTables,
  signal?: AbortSignal,
): Promise<OutboxStatus> {
  const stopped = stopMessage(await readState(database, tables, signal));
  const sql = `SELECT json_build_object('backlog', p.count, 'oldestAgeMs', coalesce(round(p.age * 1000), 0),
      'failed', (SELECT count(*) FROM ${tables.failed}), 'problem', problem,
      'isSilent', coalesce(seen_at < now() - interval '${silentAfterSeconds} s', true))::text AS json
    FROM ${tables.state}, (SELECT count(*), extract(epoch FROM clock_timestamp() - min(created_at)) AS age FROM ${tables.pending}) p`;
  const [row] = await database.queryJson<OutboxStatus & { isSilent: boolean }>(sql, [], signal);
  const { backlog, oldestAgeMs, failed, problem, isSilent } = row!;
  const silence = isSilent
    ? "no relay is active: none is running, or none can use both the cluster and these tables"
    : undefined;
  const setAside =
    failed > 0 ? `${failed} ${failed === 1 ? "row is" : "rows are"} set aside; see outbox.failed(pool)` : undefined;
  const problems = [stopped ?? silence ?? problem, setAside].filter((one) => typeof one === "string");
  return { backlog, oldestAgeMs, failed, problem: problems.join("; ") || undefined };
}

/** Keeps telling the cluster why the outbox's rows wait, until this relay is no longer the active one. */
export async function reportStatusForever(
  { varve, database, tables, signal }: Term,
  waits: WaitReporter,
): Promise<never> {
  const key = "status";
  signal.addEventListener("abort", () => waits.clear(key));
  let sinceMs = Number.POSITIVE_INFINITY;
  for (let countMs = 0; ;) {
    // Counting a large backlog must leave the database to the sender, whose own statements show a failure.
    await sleep(Math.max(reportIntervalMs, 20 * countMs), signal);
    const startMs = performance.now();
    const status = await readStatus(database, tables, signal).catch(() => undefined);
    countMs = performance.now() - startMs;
    signal.throwIfAborted();
    if (status === undefined) continue;
    const { backlog, oldestAgeMs, problem } = status;
    const error = problem ?? (oldestAgeMs > behindAfterMs ? "the relay is behind" : undefined);
    // Rows that are set aside keep waiting while the backlog turns over.
    sinceMs = error === undefined ? Number.POSITIVE_INFINITY : Math.min(sinceMs, varve.now() - oldestAgeMs);
    if (error === undefined) waits.clear(key);
    else waits.set(key, { error, backlog, sinceMs });
  }
}

export async function readFailed(database: Database, { failed }: OutboxTables): Promise<FailedRow[]> {
  const sql = `SELECT json_build_object('id', id, 'topic', topic, 'key', encode(key, 'hex'), 'error', error,
    'failedAt', round(extract(epoch FROM failed_at) * 1000))::text AS json FROM ${failed} ORDER BY position LIMIT ${failedRowsMax}`;
  const rows = await database.queryJson<Omit<FailedRow, "failedAt"> & { failedAt: number }>(sql, []);
  return rows.map(({ key, failedAt, ...row }) => ({
    ...row,
    key: typeof key === "string" ? Buffer.from(key, "hex").toString() : undefined,
    failedAt: new Date(failedAt),
  }));
}

/**
 * Removes rows from the outbox's table of rejected rows. With "retry" it makes them pending again at their old
 * positions.
 * @returns the number of rows.
 */
export async function releaseFailed(
  database: Database,
  { failed, pending }: OutboxTables,
  action: "retry" | "discard",
  ids: readonly string[] | "all",
): Promise<number> {
  const requeue = `, requeued AS (INSERT INTO ${pending} (${rowColumns}) SELECT ${rowColumns} FROM released)`;
  const sql = `WITH released AS (DELETE FROM ${failed} WHERE $1::text[] IS NULL OR id::text = ANY ($1::text[]) RETURNING *)
    ${action === "retry" ? requeue : ""} SELECT count(*)::text AS json FROM released`;
  return (await database.queryJson<number>(sql, [ids === "all" ? null : ids]))[0]!;
}

/** Deletes a topic's pending and failed rows. @returns their number. */
export async function discardTopic(
  database: Database,
  { failed, pending }: OutboxTables,
  topic: string,
): Promise<number> {
  const sql = `WITH a AS (DELETE FROM ${pending} WHERE topic = $1 RETURNING 1), b AS (DELETE FROM ${failed} WHERE topic = $1 RETURNING 1)
    SELECT ((SELECT count(*) FROM a) + (SELECT count(*) FROM b))::text AS json`;
  return (await database.queryJson<number>(sql, [topic]))[0]!;
}

/**
 * Lets a relay that has stopped after a loss of data send again. It also clears the stored leader epoch of the
 * marker topic (which lists the sent batches), so that the next active relay accepts any cluster, and compares the
 * tables with its log.
 */
export async function resume(database: Database, { state }: OutboxTables): Promise<void> {
  await database.query(`UPDATE ${state} SET orphans = 0, stop_reason = NULL, problem = NULL, marker_epoch = NULL`, []);
}
