// The packed @varve/postgres with the real transactions of each library that it accepts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { PrismaPg } from "@prisma/adapter-pg";
import { PrismaClient } from "@prisma/client";
import { createClient } from "@varve/client";
import { defineOutbox, once, sink, sinkSql } from "@varve/postgres";
import { drizzle } from "drizzle-orm/node-postgres";
import { drizzle as drizzleOnPostgres } from "drizzle-orm/postgres-js";
import knex from "knex";
import { Kysely, PostgresDialect } from "kysely";
import pg from "pg";
import postgres from "postgres";
import { DataSource } from "typeorm";

const connectionString = process.env.DATABASE_URL;

/** Each library's client, and how it runs a function in a transaction. */
async function openLibraries(t, pool) {
  const sql = postgres(connectionString);
  const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString }) });
  const kysely = new Kysely({ dialect: new PostgresDialect({ pool }) });
  const builder = knex({ client: "pg", connection: connectionString });
  const typeOrm = await new DataSource({ type: "postgres", url: connectionString }).initialize();
  t.after(() => Promise.all([sql.end(), prisma.$disconnect(), builder.destroy(), typeOrm.destroy()]));
  const byHand = (open, begin, commit, rollBack) => async (body) => {
    const db = await open();
    await begin(db);
    await body(db).then(
      () => commit(db).finally(() => db.release()),
      (error) =>
        rollBack(db)
          .finally(() => db.release())
          .then(() => Promise.reject(error)),
    );
  };
  const statements = ["BEGIN", "COMMIT", "ROLLBACK"].map((text) => (db) => db.query(text));
  const runnerCalls = ["start", "commit", "rollback"].map((verb) => (db) => db[`${verb}Transaction`]());
  const ownMethod = (client) => [client, (body) => client.transaction(body)];
  return {
    pg: [pool, byHand(() => pool.connect(), ...statements)],
    postgres: [sql, (body) => sql.begin(body)],
    prisma: [prisma, (body) => prisma.$transaction(body, { timeout: 60_000, maxWait: 60_000 })],
    drizzle: ownMethod(drizzle(pool)),
    "drizzle on postgres": ownMethod(drizzleOnPostgres(sql)),
    kysely: [kysely, (body) => kysely.transaction().execute(body)],
    knex: ownMethod(builder),
    typeorm: ownMethod(typeOrm),
    "typeorm's runner": [typeOrm.manager, byHand(() => typeOrm.createQueryRunner(), ...runnerCalls)],
  };
}

test("each library's commits arrive once, and its rollbacks never", { timeout: 300_000 }, async (t) => {
  const pool = new pg.Pool({ connectionString });
  const varve = createClient(process.env.VARVE_BOOTSTRAP);
  t.after(() => Promise.all([varve.close(), pool.end()]));
  const outbox = defineOutbox({ name: "libraries" });
  await pool.query(`${outbox.sql} ${sinkSql()} CREATE TABLE copies (arrival serial, value text)`);
  await varve.admin.createTopic({ name: "libraries" });

  const expected = [];
  for (const [name, [client, transaction]] of Object.entries(await openLibraries(t, pool))) {
    assert.throws(() => outbox.in(client), /not in a transaction/, name);
    const value = `${name}: '"$1 ? :a \\ é`;
    const send = (db) =>
      once(db, { idempotencyKey: name }, () => outbox.in(db).send("libraries", { value }), { scope: "s" });
    const rolledBack = transaction(async (db) => {
      assert.equal(await send(db), true, name);
      throw new Error("rolled back");
    });
    await assert.rejects(rolledBack, /rolled back/, name);
    for (const isFirst of [true, false]) await transaction(async (db) => assert.equal(await send(db), isFirst, name));
    expected.push(value);
  }

  void outbox.relay(varve, pool);
  void sink(varve, pool, { id: "copier", topics: "libraries" }, async (records, db) => {
    for (const record of records) await db.query("INSERT INTO copies (value) VALUES ($1)", [record.text()]);
  });
  const copied = async () =>
    (await pool.query("SELECT value FROM copies ORDER BY arrival")).rows.map(({ value }) => value);
  while (!(await copied()).includes(expected.at(-1))) await sleep(20, undefined, { signal: t.signal });
  assert.deepEqual(await copied(), expected);
});
