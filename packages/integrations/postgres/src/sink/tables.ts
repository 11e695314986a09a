// The tables that all sinks and `once` share. See docs/formats/postgres.md.

import { checkNames } from "../base/options.ts";
import type { Database } from "../database/database.ts";
import { creationSql, readVersionRow, tableNamer } from "../database/schema.ts";

/** The quoted SQL names of the tables that all sinks and `once` share. */
export interface SinkTables {
  /** The table whose single row holds the version of these tables. */
  readonly state: string;
  /** The table of the client ids of the sinks' group members. */
  readonly members: string;
  /** The table of each sink's position in each partition. */
  readonly offsets: string;
  /** The table of the idempotency keys that `once` has seen. */
  readonly keys: string;
  /** The table of the idempotency keys and results of `onceInStep`. */
  readonly steps: string;
}

export function sinkTables(call: string, schema: string | undefined): SinkTables {
  const named = tableNamer(call, schema);
  return {
    state: named("varve_sinks"),
    members: named("varve_members"),
    offsets: named("varve_offsets"),
    keys: named("varve_once"),
    steps: named("varve_steps"),
  };
}

/**
 * Returns one statement that creates the tables of `sink`, `once` and `onceInStep` unless they exist. Put it into a migration,
 * or run it at each start.
 */
export function sinkSql(options: { readonly schema?: string | undefined } = {}): string {
  checkNames("sinkSql", options, ["schema"]);
  const { state, members, offsets, keys, steps } = sinkTables("sinkSql", options.schema);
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
CREATE TABLE ${members} (sink text, client_id text, created_at timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (sink, client_id));
CREATE TABLE ${state} (version integer PRIMARY KEY);`,
    // A role that may not create tables can still run this at each start, as long as it does not need this one.
    `
IF to_regclass('${steps}') IS NULL THEN BEGIN
CREATE TABLE ${steps} (scope text, key text, expires_at timestamptz NOT NULL, result text, PRIMARY KEY (scope, key));
CREATE INDEX ON ${steps} (expires_at);
EXCEPTION WHEN insufficient_privilege THEN RAISE WARNING 'varve_steps was not created: %', SQLERRM; END;
END IF;`,
  );
}

export async function checkVersion(database: Database, { state }: SinkTables, signal?: AbortSignal): Promise<void> {
  const sql = `SELECT json_build_object('version', version)::text AS json FROM ${state}`;
  await readVersionRow(database.queryJson<{ version: number }>(sql, [], signal), state, "sinkSql()");
}
