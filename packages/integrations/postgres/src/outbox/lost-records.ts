// Compares the tables with the log itself, after a restore, a forced promotion or the loss of the markers.

import type { Varve } from "@varve/client";
import { findFirst, findTopic, offsetAt, readEntry } from "../base/log-entry.ts";
import { type RowReceipt, rowIdHeader } from "./markers.ts";
import type { RelayStore } from "./relay-store.ts";
import { rowColumns } from "./tables.ts";

/** How far the relay's clock, which gives records their timestamps, is assumed to be behind the database's at most. */
const clockSkewMs = 3_600_000;
const receiptsPerStatement = 5_000;

interface SentRow {
  readonly batch: string;
  readonly position: string;
  readonly id: string;
  readonly offset: number;
  readonly leaderEpoch: number | null;
  /** Whether the sent row still has its content. If only its offset is kept, its record cannot be sent again. */
  readonly isKept: boolean;
}

/**
 * Searches the topics for the records of the outbox's pending rows, and marks the rows that it finds as sent. This
 * covers batches whose marker (the record that lists a sent batch's rows) was lost.
 */
export async function settleStoredRows(varve: Varve, store: RelayStore): Promise<void> {
  const { database, tables, signal } = store;
  const sql = `SELECT json_build_object('topic', topic, 'timestamp',
      min(coalesce(record_time, (extract(epoch FROM created_at) * 1000)::bigint - ${clockSkewMs})))::text AS json
    FROM ${tables.pending} GROUP BY topic`;
  for (const { topic, timestamp } of await database.queryJson<{ topic: string; timestamp: number }>(sql, [], signal)) {
    const partitionCount = (await findTopic(varve, topic, signal))?.partitionCount ?? 0;
    let found: RowReceipt[] = [];
    for (let partition = 0; partition < partitionCount; partition++) {
      // "end" would stop before the open transaction of another producer.
      const until = { offset: await offsetAt(varve, { topic, partition }, "latest", signal) };
      for await (const record of varve.consume([{ topic, partition, from: { timestamp } }], { until, signal })) {
        const id = record.header(rowIdHeader);
        if (id === undefined || !/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/.test(id)) continue;
        if (found.push(["0", id, partition, record.offset, record.leaderEpoch ?? null]) < receiptsPerStatement)
          continue;
        await store.settleFound(found);
        found = [];
      }
    }
    if (found.length > 0) await store.settleFound(found);
  }
}

/**
 * Makes the outbox's sent rows pending again if the cluster has lost their records. If a lost row's content is no
 * longer kept, it stops the relay. A log loses only its tail, so a binary search in each partition finds the first
 * lost row.
 */
export async function requeueLostRows(varve: Varve, store: RelayStore, report: (error: string) => void): Promise<void> {
  const { database, tables, signal } = store;
  const { sent, pending } = tables;
  const partitions = await database.queryJson<{ topic: string; partition: number; count: number }>(
    `SELECT json_build_object('topic', topic, 'partition', partition, 'count', count(*))::text AS json
     FROM ${sent} GROUP BY topic, partition`,
    [],
    signal,
  );
  for (const { topic, partition, count } of partitions) {
    const rowAt = async (index: number) => {
      const sql = `SELECT json_build_object('batch', batch::text, 'position', position::text, 'id', id, 'offset', log_offset,
          'leaderEpoch', leader_epoch, 'isKept', attributes IS NOT NULL)::text AS json
        FROM (SELECT * FROM ${sent} WHERE topic = $1 AND partition = $2 ORDER BY batch, position OFFSET $3 LIMIT 1) one`;
      return (await database.queryJson<SentRow>(sql, [topic, partition, index], signal))[0]!;
    };
    const isLostAt = async (index: number) => !(await isStored(varve, topic, partition, await rowAt(index), signal));
    if (!(await isLostAt(count - 1))) continue;
    const firstIndex = await findFirst(0, count - 1, isLostAt);
    const first = await rowAt(firstIndex);
    const name = `${topic}-${partition}`;
    if (!first.isKept)
      await store.stop(`${name} has lost records that are older than keepSentMs, and cannot be sent again`);
    const steps = `lost AS (
        DELETE FROM ${sent} WHERE topic = $2 AND partition = $3 AND (batch, position) >= ($4::bigint, $5::bigint)
          AND EXISTS (SELECT FROM current) RETURNING *),
      requeued AS (INSERT INTO ${pending} (${rowColumns}) SELECT ${rowColumns} FROM lost WHERE attributes IS NOT NULL)`;
    await store.change(steps, "", [topic, partition, first.batch, first.position]);
    if (first.isKept)
      report(`${name} has lost its last ${count - firstIndex} records from this outbox; sending them again`);
  }
}

async function isStored(
  varve: Varve,
  topic: string,
  partition: number,
  row: SentRow,
  signal: AbortSignal,
): Promise<boolean> {
  const at = { topic, partition, offset: row.offset };
  const entry = await readEntry(varve, at, "read-uncommitted", signal);
  if (entry.kind !== "held") return entry.kind === "expired";
  // Either compaction has removed the record, or a transaction marker of a later epoch has its offset.
  if (entry.record === undefined) return entry.leaderEpoch === undefined || entry.leaderEpoch === row.leaderEpoch;
  if (entry.record.header(rowIdHeader) !== row.id) return false;
  // A promotion aborts a transaction whose commit had not been copied.
  const committed = await readEntry(varve, at, "read-committed", signal);
  return committed.kind !== "held" || committed.record !== undefined;
}
