// Drops the sent rows that are no longer needed.

import { sleep } from "../base/signals.ts";
import type { Term } from "./takeover.ts";

const intervalMs = 5_000;
const rowsPerStatement = 20_000;

/** Rejects when the term ends or a call fails. */
export async function dropSentRowsForever(term: Term, keepSentMs: number): Promise<never> {
  for (;;) {
    // While the cluster is down, the kept rows may be all that is left of its last records.
    await term.varve.admin.describeCluster({ signal: term.signal });
    while ((await dropSentRows(term, keepSentMs)) === rowsPerStatement);
    await sleep(intervalMs, term.signal);
  }
}

/**
 * Each partition's last dropped row stays as a bare receipt, by which a loss of older records is noticed.
 * @returns the number of rows that were dropped.
 */
async function dropSentRows({ database, tables: { sent }, signal }: Term, keepSentMs: number): Promise<number> {
  const firstKept = `SELECT batch FROM ${sent} WHERE sent_at > now() - $1 * interval '1 ms' ORDER BY batch LIMIT 1`;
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
  return (await database.queryJson<number>(sql, [keepSentMs], signal))[0]!;
}
