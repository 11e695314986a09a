// The statements by which the active relay reads and moves rows. Each is its own transaction, and takes effect
// only if the state row still has the revision that this relay last saw. That fences an earlier relay, and
// notices a database that has gone back in time.

import { randomUUID } from "node:crypto";
import type { Database } from "../database/database.ts";
import { readVersionRow } from "../database/schema.ts";
import { literal } from "./literal.ts";
import type { Marker, RowReceipt, Stored } from "./markers.ts";
import { type OutboxTables, rowColumns } from "./tables.ts";

export interface RelayState {
  readonly version: number;
  /** Identifies this set of outbox tables. Recreated tables get a new id. */
  readonly id: string;
  readonly revision: string;
  /** The number of the last batch whose rows have left the pending table. */
  readonly batch: number;
  readonly clusterId: string | null;
  readonly markerTopicId: string | null;
  /**
   * The offset in the marker topic, which lists the rows of each sent batch, up to which the tables know which
   * rows were sent.
   */
  readonly markerOffset: number | null;
  readonly markerEpoch: number | null;
  /** The number of sent rows that the database has lost since the last `resume`. */
  readonly orphans: number;
  /** Why exactly-once delivery can no longer be guaranteed, if so. The relay sends nothing until `resume` clears it. */
  readonly stopReason: string | null;
}

/** Each column is text, and bytes are in base64, since applications change how pg parses other types. */
export interface PendingRow {
  readonly position: string;
  readonly id: string;
  readonly topic: string;
  readonly key: string | null;
  readonly value: string | null;
  readonly time: string | null;
  readonly attributes: string;
}

export interface Page {
  readonly rows: readonly PendingRow[];
  /** Whether the read stopped at its row or size limit, so that more rows are probably waiting. */
  readonly isFull: boolean;
}

/** The size limit of a batch of outbox rows. A batch ends with the row that takes it past this size. */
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
  /**
   * The revision that this relay's latest update writes to the outbox's state row. It equals `#revision` once that
   * update has returned.
   */
  #proposed: string;
  /**
   * The revisions of the outbox's state row that the latest read of pending rows may see, since this relay's
   * updates run concurrently with it.
   */
  #readable: string[] | undefined;
  #batch: number;

  constructor(database: Database, tables: OutboxTables, state: RelayState, signal: AbortSignal) {
    this.database = database;
    this.tables = tables;
    this.signal = signal;
    this.#revision = state.revision;
    this.#proposed = state.revision;
    this.#batch = state.batch;
  }

  /** The number of the last batch whose rows have left the pending table. */
  get batch(): number {
    return this.#batch;
  }

  /**
   * Reads the outbox's oldest pending rows of the chosen topics, except those whose key has a rejected row. Rows
   * commit out of the order of their positions, so there is no cursor.
   * @param inFlight the ids of rows to leave out, which are being sent or moved.
   */
  async oldestRows(
    countMax: number,
    topics: { readonly only: string } | { readonly except: readonly string[] },
    inFlight: readonly string[],
  ): Promise<Page> {
    const { pending, failed, state } = this.tables;
    const [test, names] = "only" in topics ? ["= ANY", [topics.only]] : ["<> ALL", topics.except];
    // Only the last row carries the revision, and whether it has reached the size limit.
    const sql = `SELECT r.position::text, r.id::text, r.topic, encode(r.key, 'base64') AS key,
        encode(r.value, 'base64') AS value, r.record_time::text AS time, r.attributes,
        CASE WHEN r.total >= ${batchBytes} THEN 'full' END AS size,
        CASE WHEN r.next IS NULL OR r.total >= ${batchBytes} THEN s.revision::text END AS revision
      FROM (SELECT revision FROM ${state} LIMIT 1) s LEFT JOIN (
        SELECT *, sum(bytes) OVER running AS total, lead(position) OVER running AS next FROM (
          SELECT *, coalesce(octet_length(key), 0) + coalesce(octet_length(value), 0) + octet_length(attributes) AS bytes
          FROM ${pending}
          WHERE topic ${test} (ARRAY[${names.map(literal).join()}]::text[])
            AND id NOT IN (SELECT unnest((SELECT '${arrayOf(inFlight)}'::uuid[])))
            AND (key IS NULL OR (topic, key) NOT IN (SELECT topic, key FROM ${failed} WHERE key IS NOT NULL))
          ORDER BY position LIMIT ${countMax}
        ) oldest WINDOW running AS (ORDER BY position ROWS UNBOUNDED PRECEDING)
      ) r ON r.total - r.bytes < ${batchBytes} ORDER BY r.position`;
    const readable = [this.#revision, this.#proposed];
    this.#readable = readable;
    type Row = PendingRow & { readonly size: "full" | null; readonly revision: string };
    const rows = await this.database.query<Row>(sql, [], this.signal);
    const last = rows.at(-1);
    if (last === undefined || !readable.includes(last.revision)) throw new Error(superseded);
    return { rows: last.id === null ? [] : rows, isFull: rows.length === countMax || last.size === "full" };
  }

  /**
   * Moves committed batches' rows from the pending table to the sent table. It does not wait for the database's
   * disk. If a crash undoes the move, the state row's revision shows that, and the next active relay repeats the
   * move from each batch's marker record, which lists its rows.
   * @param countsOrphans whether a row that is not pending means that the database has lost it.
   */
  async settle(markers: readonly (Marker & Stored)[], countsOrphans: boolean): Promise<void> {
    const { batch, offset, leaderEpoch } = markers.at(-1)!;
    const orphans = countsOrphans
      ? `, orphans = orphans + (SELECT count(*) FROM receipts) - (SELECT count(*) FROM moved)`
      : "";
    await this.change(
      `${this.#movingToSent("p.position = r.position AND p.id = r.id")},
        unsynced AS (SELECT set_config('synchronous_commit', 'off', true))`,
      `batch = (SELECT $8::bigint FROM unsynced), marker_offset = $9, marker_epoch = $10${orphans},`,
      [...columnsOf(markers), batch, offset, leaderEpoch ?? null],
    );
    this.#batch = batch;
  }

  /**
   * Moves pending rows whose records were found in the log to the sent table. Rows are matched by id; the outbox
   * positions in `rows` are ignored.
   */
  settleFound(rows: readonly RowReceipt[]): Promise<void> {
    return this.change(this.#movingToSent("p.id = r.id"), "", columnsOf([{ batch: this.#batch, rows }]));
  }

  setAside(position: string, error: string): Promise<void> {
    const { pending, failed } = this.tables;
    const steps = `moved AS (DELETE FROM ${pending} WHERE position = $2 AND EXISTS (SELECT FROM current) RETURNING *),
      kept AS (INSERT INTO ${failed} (${rowColumns}, error) SELECT ${rowColumns}, $3 FROM moved)`;
    return this.change(steps, "", [position, error.replaceAll("\0", "")]);
  }

  /**
   * Records in the outbox's state row that the tables reflect all of this cluster's marker topic, which lists the
   * sent batches, up to the position `fence`.
   */
  anchor(clusterId: string, topicId: string, fence: Stored): Promise<void> {
    const assignments = "cluster_id = $2, marker_topic_id = $3, marker_offset = $4, marker_epoch = $5,";
    return this.change("", assignments, [clusterId, topicId, fence.offset, fence.leaderEpoch ?? null]);
  }

  stop(reason: string): Promise<void> {
    return this.change("", "stop_reason = coalesce(stop_reason, $2),", [reason]);
  }

  /**
   * Runs one statement, which takes effect only if the state row still has the revision that this relay last saw.
   * Calls must not overlap.
   * @param steps queries for its WITH clause. Each change must depend on `EXISTS (SELECT FROM current)`.
   * @param assignments to the state row, each followed by a comma.
   * @param values the parameters from $2 on.
   */
  async change(steps: string, assignments: string, values: readonly unknown[]): Promise<void> {
    const { state } = this.tables;
    const revision = randomUUID();
    this.#proposed = revision;
    this.#readable?.push(revision);
    const sql = `WITH current AS (SELECT FROM ${state} WHERE revision = $1 FOR UPDATE)${steps && `, ${steps}`}
      UPDATE ${state} SET ${assignments} revision = $${values.length + 2} WHERE EXISTS (SELECT FROM current) RETURNING 1`;
    const changed = await this.database.query(sql, [this.#revision, ...values, revision], this.signal);
    if (changed.length === 0) throw new Error(superseded);
    this.#revision = revision;
  }

  /**
   * Builds the SQL that moves rows from the pending table to the sent table. It takes the result of `columnsOf`
   * as $2 to $7.
   */
  #movingToSent(match: string): string {
    const { pending, sent } = this.tables;
    // The subqueries hide the arrays' length from the planner, which would otherwise scan the whole backlog.
    const arrays = ["bigint", "bigint", "uuid", "integer", "bigint", "integer"].map(
      (type, at) => `(SELECT $${at + 2}::text::${type}[])`,
    );
    return `receipts AS (
        SELECT * FROM unnest(${arrays.join()}) AS given(batch, position, id, partition, log_offset, leader_epoch)),
      moved AS (
        DELETE FROM ${pending} p USING receipts r WHERE ${match} AND EXISTS (SELECT FROM current)
        RETURNING p.*, r.batch, r.partition, r.log_offset, r.leader_epoch),
      kept AS (
        INSERT INTO ${sent} (batch, ${rowColumns}, partition, log_offset, leader_epoch)
        SELECT batch, ${rowColumns}, partition, log_offset, leader_epoch FROM moved)`;
  }
}

/** Builds a PostgreSQL array literal of numbers or UUIDs, which need no quoting. */
function arrayOf(items: readonly (string | number)[]): string {
  return `{${items.join()}}`;
}

/** Builds an array of each row's batch number, and one for each field of its receipt. */
function columnsOf(markers: readonly Marker[]): string[] {
  const rows = markers.flatMap(({ rows }) => rows);
  return [
    arrayOf(markers.flatMap(({ batch, rows }) => rows.map(() => batch))),
    ...([0, 1, 2, 3, 4] as const).map((column) => arrayOf(rows.map((row) => row[column] ?? "NULL"))),
  ];
}
