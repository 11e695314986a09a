// Names and creates the package's tables, and checks their version. See docs/formats/postgres.md.

import { invalid } from "../base/options.ts";
import { isMissingTable } from "./sql-errors.ts";

/** The version of the tables that this release creates and understands. */
export const tablesVersion = 1;
/** The key of the advisory lock under which tables are created: "varve" in ASCII. */
const creationLock = 0x76_61_72_76_65;

/**
 * Returns a function that quotes a table's name. Without a schema, the connection's `search_path` applies.
 * @throws {ClusterError} INVALID_CONFIG for a schema with a character that some library takes for a placeholder or a quote.
 */
export function tableNamer(call: string, schema: string | undefined): (table: string) => string {
  if (schema === undefined) return (table) => `"${table}"`;
  if (typeof schema !== "string" || !/^[\p{L}\p{N}_ .-]+$/u.test(schema) || Buffer.byteLength(schema) > 63)
    throw invalid(call, "schema must be 1 to 63 bytes of letters, digits, spaces, dots, dashes or underscores");
  return (table) => `"${schema}"."${table}"`;
}

/**
 * Builds one SQL statement that runs `statements` unless `versionTable` exists, in its schema, which it creates too.
 * Instances that start together wait for each other, and later runs lock no table.
 * @param additions run every time, to add what the tables of an earlier release lack.
 */
export function creationSql(versionTable: string, statements: string, additions = ""): string {
  const [, schema] = /^(".+")\./.exec(versionTable) ?? [];
  const createSchema = schema && `IF to_regnamespace('${schema}') IS NULL THEN CREATE SCHEMA ${schema}; END IF;\n`;
  // Reading a catalog makes the session see the tables of the instance that held the lock. Under REPEATABLE READ it
  // still sees neither their row nor their entry in pg_class, and must not add a second row.
  return `DO $$ BEGIN
PERFORM pg_advisory_xact_lock(${creationLock});
PERFORM FROM pg_catalog.pg_am;
${createSchema ?? ""}IF to_regclass('${versionTable}') IS NULL THEN
${statements.trim()}
CREATE UNIQUE INDEX ON ${versionTable} ((true));
INSERT INTO ${versionTable} (version) VALUES (${tablesVersion});
ELSIF NOT EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid = to_regclass('${versionTable}')) THEN NULL;
ELSIF NOT EXISTS (SELECT FROM ${versionTable}) THEN
BEGIN INSERT INTO ${versionTable} (version) VALUES (${tablesVersion}); EXCEPTION WHEN unique_violation THEN END;
END IF;${additions}
END $$;`;
}

/**
 * Resolves with the single row of the table that holds the version of this package's tables. Rejects if the table
 * or row is missing, or has another version.
 * @param sqlName how the application gets the SQL that creates the table.
 */
export async function readVersionRow<Row extends { readonly version: number }>(
  reading: Promise<Row[]>,
  table: string,
  sqlName: string,
): Promise<Row> {
  const rows = await reading.catch((cause: unknown) => {
    if (!isMissingTable(cause)) throw cause;
    throw new Error(`the table ${table} does not exist; run ${sqlName} in a migration`, { cause });
  });
  const [row] = rows;
  if (row === undefined || rows.length > 1) {
    const remedy = row === undefined ? `run ${sqlName} again to add it` : "delete all but the one that was used last";
    throw new Error(`${table} must have one row, but has ${rows.length}; ${remedy}`);
  }
  if (Number(row.version) !== tablesVersion)
    throw new Error(`${table} has version ${row.version}, but this @varve/postgres needs ${tablesVersion}; upgrade it`);
  return row;
}
