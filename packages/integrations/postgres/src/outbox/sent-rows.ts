// Drops the sent rows that are no longer needed.

import type { TopicPartition } from "@varve/client";
import { findTopic } from "../base/log-entry.ts";
import { sleep } from "../base/signals.ts";
import { readState } from "./relay-store.ts";
import { hasAnchor, type Term } from "./takeover.ts";

const intervalMs = 5_000;
/** How many cleanups of sent rows pass between two searches for deleted topics, which makes one search an hour. */
const turnsPerTopicCheck = 720;
const rowsPerStatement = 20_000;

/**
 * Keeps deleting the sent rows that are older than `keepSentMs`. Rejects when this relay is no longer the active
 * one, or a call fails.
 */
export async function dropSentRowsForever(term: Term, keepSentMs: number): Promise<never> {
  for (let turn = 0; ; turn++) {
    // While the cluster is down, the kept rows may be all that is left of its last records.
    await term.varve.admin.describeCluster({ signal: term.signal });
    while ((await dropSentRows(term, keepSentMs)) === rowsPerStatement);
    if (turn % turnsPerTopicCheck === 0) await forgetDeletedPartitions(term);
    await sleep(intervalMs, term.signal);
  }
}

/**
 * Deletes the last sent row, which is otherwise kept to detect lost records, of each partition that no longer
 * exists, or has been recreated and so ends before that row's offset.
 */
export async function forgetDeletedPartitions(term: Term): Promise<void> {
  const { varve, database, tables, markers, signal } = term;
  // A broker may not know of a young topic yet.
  const isOld = "attributes IS NULL AND sent_at < now() - interval '1 hour'";
  const sql = `SELECT json_build_object('topic', topic,
      'receipts', json_agg(json_build_object('partition', partition, 'offset', log_offset)))::text AS json
    FROM ${tables.sent} WHERE ${isOld} GROUP BY topic`;
  type Row = { topic: string; receipts: { partition: number; offset: number }[] };
  const gone: TopicPartition[] = [];
  for (const { topic, receipts } of await database.queryJson<Row>(sql, [], signal)) {
    // A topic that the relay cannot look up keeps its receipts.
    const ends = await endOffsets(term, topic).catch(() => undefined);
    if (ends === undefined) continue;
    for (const { partition, offset } of receipts) if (offset >= (ends[partition] ?? 0)) gone.push({ topic, partition });
  }
  if (gone.length === 0) return;
  // A restore or a promotion can lose a whole topic, and the next takeover needs the receipts to notice that.
  // This check comes last, so that it also covers a cluster that was replaced during the look-ups.
  const state = await readState(database, tables, signal);
  if (!(await hasAnchor(term, state, (await findTopic(varve, markers.topic, signal))?.topicId))) return;
  if ((await varve.admin.describeCluster({ signal })).clusterId !== state.clusterId) return;
  await database.query(
    `DELETE FROM ${tables.sent} USING unnest($1::text[], $2::integer[]) AS gone(name, number)
     WHERE ${isOld} AND topic = gone.name AND partition = gone.number`,
    [gone.map(({ topic }) => topic), gone.map(({ partition }) => partition)],
    signal,
  );
}

/** Looks up a topic's high watermarks, indexed by partition. The list is empty if the topic does not exist. */
async function endOffsets({ varve, signal }: Term, topic: string): Promise<number[]> {
  const length = (await findTopic(varve, topic, signal))?.partitionCount ?? 0;
  if (length === 0) return [];
  const partitions = Array.from({ length }, (_, partition) => partition);
  const ends = await varve.admin.listOffsets(topic, "latest", { partitions, signal });
  return ends.map(({ offset }) => offset ?? Number.POSITIVE_INFINITY);
}

/**
 * Deletes expired sent rows. Each partition's last one stays without its content, so that a loss of older records
 * is noticed.
 * @returns the number of rows that were dropped.
 */
async function dropSentRows({ database, tables: { sent }, signal }: Term, keepSentMs: number): Promise<number> {
  const firstKept = `SELECT batch FROM ${sent} WHERE sent_at > now() - ${keepSentMs} * interval '1 ms' ORDER BY batch LIMIT 1`;
  const sql = `WITH old AS (
      SELECT batch, position, topic, partition FROM ${sent}
      WHERE batch < coalesce((${firstKept}), (SELECT max(batch) + 1 FROM ${sent})) AND attributes IS NOT NULL
      ORDER BY batch, position LIMIT ${rowsPerStatement}),
    last AS (SELECT DISTINCT ON (topic, partition) * FROM old ORDER BY topic, partition, batch DESC, position DESC),
    cleared AS (
      UPDATE ${sent} s SET key = NULL, value = NULL, attributes = NULL FROM last l
      WHERE s.batch = l.batch AND s.position = l.position),
    deleted AS (
      DELETE FROM ${sent} s USING last l WHERE s.batch <= (SELECT max(batch) FROM last)
        AND s.topic = l.topic AND s.partition = l.partition AND (s.batch, s.position) < (l.batch, l.position))
    SELECT count(*)::text AS json FROM old`;
  return (await database.queryJson<number>(sql, [], signal))[0]!;
}
