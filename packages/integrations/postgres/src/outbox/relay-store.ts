// The statements by which the active relay reads and moves rows. Each is its own transaction, and takes effect
// only if the state row still has the revision that this relay last saw. That fences an earlier relay, and
// notices a database that has gone back in time.

import type { Database } from "../database/database.ts";
import { readVersionRow } from "../database/schema.ts";
import type { Marker, RowReceipt, Stored } from "./markers.ts";
import { type OutboxTables, rowColumns } from "./tables.ts";

export interface RelayState {
  readonly version: number;
  /** Identifies this set of tables. */
  readonly id: string;
  readonly revision: string;
  /** The last batch whose rows have left the pending table. */
  readonly batch: number;
  readonly clusterId: string | null;
  readonly markerTopicId: string | null;
  /** The tables reflect every marker up to this offset. */
  readonly markerOffset: number | null;
  readonly markerEpoch: number | null;
  /** The number of sent rows that the database has lost since the last `resume`. */
  readonly orphans: number;
  /** Why the result is no longer exact. The relay sends nothing until `resume` clears it. */
  readonly stopReason: string | null;
}

export interface PendingRow {
  readonly position: string;
  readonly id: string;
  readonly topic: string;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly time: string | null;
  readonly attributes: string;
}

/** A batch ends with the row that takes it past this size. */
const batchBytes = 4_194_304;
const superseded = "another relay has taken over, or the database has gone back in time; taking over again";

export async function readState(
  database: Database,
  { state }: OutboxTables,
  signal?: AbortSignal,
): Promise<RelayState> {
  const sql = `SELECT json_build_object('version', version, 'id', id, 'revision', revision, 'batch', batch,
    'clusterId', cluster_id, 'markerTopicId', marker_topic_id, 'markerOffset', marker_offset, 'markerEpoch', marker_epoch,
    'orphans', orphans, 'stopReason', stop_reason)::text AS json FROM ${state}`;
  return readVersionRow(database.queryJson<RelayState>(sql, [], signal), state, "outbox.sql");
}

export class RelayStore {
  readonly database: Database;
  readonly tables: OutboxTables;
  readonly signal: AbortSignal;
  #revision: string;
  #batch: number;

  constructor(database: Database, tables: OutboxTables, state: RelayState, signal: AbortSignal) {
    this.database = database;
    this.tables = tables;
    this.signal = signal;
    this.#revision = state.revision;
    this.#batch = state.batch;
  }

  /** See `RelayState.batch`. */
  get batch(): number {
    return this.#batch;
  }

  /**
   * The oldest pending rows, of some topics, except those whose key has a failed row. Positions
   * commit out of order, so there is no cursor.
   */
  async oldestRows(
    countMax: number,
    topics: { readonly only: string } | { readonly except: readonly string[] },
  ): Promise<readonly PendingRow[]> {
    const { pending, failed, state } = this.tables;
    const [test, names] = "only" in topics ? ["= ANY", [topics.only]] : ["<> ALL", topics.except];
    const sql = `SELECT s.revision::text, r.position::text, r.id::text, r.topic, r.key, r.value, r.record_time::text AS time, r.attributes
      FROM ${state} s LEFT JOIN (
        SELECT *, sum(bytes) OVER (ORDER BY position) - bytes AS bytes_before FROM (
          SELECT *, coalesce(octet_length(key), 0) + coalesce(octet_length(value), 0) + octet_length(attributes) AS bytes
          FROM ${pending}
          WHERE topic ${test} ($2::text[]) AND (key IS NULL OR (topic, key) NOT IN (SELECT topic, key FROM ${failed} WHERE key IS NOT NULL))
          ORDER BY position LIMIT $1
        ) oldest
      ) r ON r.bytes_before < ${batchBytes} ORDER BY r.position`;
    const rows = await this.database.query<PendingRow & { revision: string }>(sql, [countMax, names], this.signal);
    if (rows[0]?.revision !== this.#revision) throw new Error(superseded);
    return rows[0].id === null ? [] : rows;
  }

  /**
   * Moves a committed batch's rows from pending to sent.
   * @param countsOrphans whether a row that is not pending means that the database has lost it.
   */
  async settle({ batch, rows, offset, leaderEpoch }: Marker & Stored, countsOrphans: boolean): Promise<void> {
    const orphans = countsOrphans ? `, orphans = orphans + ${rows.length} - (SELECT count(*) FROM moved)` : "";
    await this.change(
      this.#movingToSent("p.position = r.position AND p.id = r.id"),
      `batch = $2, marker_offset = $4, marker_epoch = $5${orphans},`,
      [batch, JSON.stringify(rows), offset, leaderEpoch ?? null],
    );
    this.#batch = batch;
  }

  /** Moves pending rows whose records were found in the log to sent. Their receipts' positions are ignored. */
  settleFound(rows: readonly RowReceipt[]): Promise<void> {
    return this.change(this.#movingToSent("p.id = r.id"), "", [this.#batch, JSON.stringify(rows)]);
  }

  setAside(position: string, error: string): Promise<void> {
    const { pending, failed } = this.tables;
    const steps = `moved AS (DELETE FROM ${pending} WHERE position = $2 AND EXISTS (SELECT FROM current) RETURNING *),
      kept AS (INSERT INTO ${failed} (${rowColumns}, error) SELECT ${rowColumns}, $3 FROM moved)`;
    return this.change(steps, "", [position, error.replaceAll("\0", "")]);
  }

  /** Records that the tables reflect this cluster's markers up to the fence. */
  anchor(clusterId: string, topicId: string, fence: Stored): Promise<void> {
    const assignments = "cluster_id = $2, marker_topic_id = $3, marker_offset = $4, marker_epoch = $5,";
    return this.change("", assignments, [clusterId, topicId, fence.offset, fence.leaderEpoch ?? null]);
  }

  stop(reason: string): Promise<void> {
    return this.change("", "stop_reason = coalesce(stop_reason, $2),", [reason]);
  }

  /**
   * Runs one statement under the revision check.
   * @param steps queries for its WITH clause. Each change must depend on `EXISTS (SELECT FROM current)`.
   * @param assignments to the state row, each followed by a comma.
   * @param values the parameters from $2 on.
   */
  async change(steps: string, assignments: string, values: readonly unknown[]): Promise<void> {
    const { state } = this.tables;
    const sql = `WITH current AS (SELECT FROM ${state} WHERE revision = $1 FOR UPDATE)${steps && `, ${steps}`}
      UPDATE ${state} SET ${assignments} revision = gen_random_uuid() WHERE EXISTS (SELECT FROM current) RETURNING revision::text`;
    const [row] = await this.database.query<{ revision: string }>(sql, [this.#revision, ...values], this.signal);
    if (row === undefined) throw new Error(superseded);
    this.#revision = row.revision;
  }

  /** Takes the batch as $2, and the receipts as $3. */
  #movingToSent(match: string): string {
    const { pending, sent } = this.tables;
    return `receipts AS (
        SELECT (e->>0)::bigint AS position, (e->>1)::uuid AS id, (e->>2)::integer AS partition,
          (e->>3)::bigint AS log_offset, (e->>4)::integer AS leader_epoch
        FROM jsonb_array_elements($3::text::jsonb) e),
      moved AS (
        DELETE FROM ${pending} p USING receipts r WHERE ${match} AND EXISTS (SELECT FROM current)
        RETURNING p.*, r.partition, r.log_offset, r.leader_epoch),
      kept AS (
        INSERT INTO ${sent} (batch, ${rowColumns}, partition, log_offset, leader_epoch)
        SELECT $2::bigint, ${rowColumns}, partition, log_offset, leader_epoch FROM moved)`;
  }
}
