// Checks that all members of a sink's group write to one database. A member of another, such as a staging copy,
// would take partitions away without a trace. So each member stores its client id in its database before it joins.

import { randomUUID } from "node:crypto";
import type { Varve } from "@varve/client";
import type { Database } from "../database/database.ts";
import type { SinkSettings } from "./options.ts";

/**
 * Registers a new member of the sink's consumer group in the database.
 * @returns its client id.
 */
export async function register(database: Database, { id, tables }: SinkSettings, signal: AbortSignal): Promise<string> {
  const clientId = `sink.${randomUUID()}`;
  await database.query(`INSERT INTO ${tables.members} (sink, client_id) VALUES ($1, $2)`, [id, clientId], signal);
  return clientId;
}

/**
 * Checks that every member of the sink's group is registered in this database, and forgets those that have left.
 * @throws if one is not registered.
 */
export async function checkMembers(
  varve: Varve,
  database: Database,
  { id, tables }: SinkSettings,
  signal: AbortSignal,
): Promise<void> {
  const { members } = await varve.admin.groups.describe(id, { signal });
  const clientIds = [...new Set(members.map(({ settings }) => settings.clientId))];
  const sql = `WITH known AS (SELECT sink, client_id, created_at, client_id IN (SELECT json_array_elements_text($1::text::json))
        AS is_member FROM ${tables.members} WHERE sink = $2),
      forgotten AS (DELETE FROM ${tables.members} WHERE (sink, client_id) IN
        (SELECT sink, client_id FROM known WHERE NOT is_member AND created_at < now() - interval '1 hour'))
    SELECT 'true' AS json FROM known WHERE is_member`;
  if ((await database.query(sql, [JSON.stringify(clientIds), id], signal)).length < clientIds.length)
    throw new Error(`group ${id} has a member that is no sink of this database; give each database its own id`);
}
