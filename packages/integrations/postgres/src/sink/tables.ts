// The tables that all sinks and `once` share. See docs/formats/postgres.md.

import { checkNames } from "../base/options.ts";
import type { Database } from "../database/database.ts";
import { creationSql, readVersionRow, tableNamer } from "../database/schema.ts";

/** Quoted names. */
export interface SinkTables {
  /** One row: the version, and an id for this set of tables. */
  readonly state: string;
  /** Each sink's position in each partition. */
  readonly offsets: string;
  /** The idempotency keys that `once` has seen. */
  readonly keys: string;
}

export function sinkTables(call: string, schema: string | undefined): SinkTables {
  const named = tableNamer(call, schema);
  return { state: named("varve_sinks"), offsets: named("varve_offsets"), keys: named("varve_once") };
}

/**
 * Returns one statement that creates the tables of `sink` and `once` unless they exist. Put it into a migration,
 * or run it at each start.
 */
export function sinkSql(options: { readonly schema?: string | undefined } = {}): string {
  checkNames("sinkSql", options, ["schema"]);
  const { state, offsets, keys } = sinkTables("sinkSql", options.schema);
  return creationSql(
    state,
    `
CREATE TABLE ${offsets} (
  sink text, topic text, partition integer,
  topic_id text NOT NULL, next_offset bigint NOT NULL, leader_epoch integer,
  PRIMARY KEY (sink, topic, partition)
);
CREATE TABLE ${keys} (scope text, key text, expires_at timestamptz NOT NULL, PRIMARY KEY (scope, key));
CREATE INDEX ON ${keys} (expires_at);
CREATE TABLE ${state} (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), version integer NOT NULL);`,
  );
}

/** Checks the tables' version. @returns their id. */
export async function readTablesId(database: Database, { state }: SinkTables, signal?: AbortSignal): Promise<string> {
  const sql = `SELECT json_build_object('id', id, 'version', version)::text AS json FROM ${state}`;
  const reading = database.queryJson<{ id: string; version: number }>(sql, [], signal);
  return (await readVersionRow(reading, state, "sinkSql()")).id;
}
