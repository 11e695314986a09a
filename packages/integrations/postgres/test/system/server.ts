// One PostgreSQL server for a test file, with a pool.

import pg from "pg";
import { afterAll } from "vitest";
import { hasPostgres, PostgresServer } from "../../../../../test/support/processes/postgres.ts";

/** Both are undefined without PostgreSQL, and the file's tests must then be skipped. */
export async function startSharedServer(): Promise<{ server: PostgresServer; pool: pg.Pool }> {
  if (!hasPostgres) return {} as never;
  const server = await PostgresServer.start();
  const pool = new pg.Pool({ connectionString: server.url }).on("error", () => {});
  afterAll(async () => {
    await pool.end();
    await server[Symbol.asyncDispose]();
  });
  return { server, pool };
}
