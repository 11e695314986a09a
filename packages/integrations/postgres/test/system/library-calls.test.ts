// Calls that only one library has, in a handler's transaction on a real PostgreSQL server.

import { once, transaction } from "@varve/postgres";
import { startCluster } from "@varve/testing";
import knex from "knex";
import { Kysely, ParseJSONResultsPlugin, PostgresDialect } from "kysely";
import postgres from "postgres";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { openShop, timeout } from "../shop.ts";
import { startSharedServer } from "./server.ts";

const { server, pool } = await startSharedServer();
const cluster = await startCluster({ brokers: 1 });
const varve = await cluster.connect();
afterAll(() => cluster[Symbol.asyncDispose]());

async function openWithPostgres() {
  const shop = await openShop(varve, pool);
  const sql = postgres(server.url);
  onTestFinished(() => sql.end());
  return { ...shop, sql, add: (tx, n: number) => tx.unsafe(`INSERT INTO ${shop.copies} (n) VALUES (${n})`) };
}

describe.skipIf(server === undefined)("a handler", { timeout }, () => {
  test("of postgres reads a cursor, and returns an array of queries", async () => {
    const { sql, add, copied } = await openWithPostgres();
    await transaction(sql, async (tx) => {
      const pages = await Array.fromAsync(tx`SELECT generate_series(1, 2) AS n`.cursor());
      return pages.flat().map(({ n }) => add(tx, n));
    });
    expect(await copied()).toEqual([1, 2]);
  });

  test("of postgres cannot undo other code's writes with sql.rollback", async () => {
    const { sql, add, copied } = await openWithPostgres();
    await expect(transaction(sql, (tx) => tx.rollback())).rejects.toThrow("sent ROLLBACK outside");
    const beside = transaction(sql, async (tx) => {
      const [opened, written] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const nested = tx.savepoint(async (inner) => {
        opened.resolve();
        await written.promise;
        await inner.rollback();
      });
      await opened.promise;
      await tx.batch([add(tx, 1)]);
      written.resolve();
      await nested;
    });
    await expect(beside).rejects.toThrow("other code may have written meanwhile");
    expect(await copied()).toEqual([]);
  });

  test("of Knex that rejects without a reason fails", async () => {
    const { schema } = await openShop(varve, pool);
    const db = knex({ client: "pg", connection: server.url });
    onTestFinished(() => db.destroy());
    const paying = once(db, { idempotencyKey: "a" }, () => Promise.reject(), { schema, scope: "pay" });
    await expect(paying).rejects.toBeUndefined();
  });

  test("of pg that throws with a cursor open fails with its own error", async () => {
    // Like a cursor of pg-cursor, this holds the connection until it is closed.
    const sync = Promise.withResolvers<() => void>();
    const cursor = {
      submit: (connection) => sync.resolve(() => connection.sync()),
      close: () => sync.promise.then((send) => send()),
      handleReadyForQuery() {},
    };
    const reading = transaction(pool, async (db) => {
      db.query(cursor);
      await sync.promise;
      throw new Error("out of stock");
    });
    await expect(reading).rejects.toThrow("out of stock");
  });

  test("of Kysely runs in a sink although a plugin parses JSON", async () => {
    const shop = await openShop(varve, pool);
    const db = new Kysely({ dialect: new PostgresDialect({ pool }), plugins: [new ParseJSONResultsPlugin()] });
    await shop.produce([7]);
    const copy = ([{ value }], tx) => tx.withSchema(shop.schema).insertInto("copies").values(value).execute();
    shop.sink({}, copy, varve, db);
    await shop.untilCopied([7]);
  });
});
