// Concurrent transactions and outages, on a real PostgreSQL server and a cluster in memory.

import { createClient, OutageError } from "@varve/client";
import { defineOutbox, once, rewindSink, sinkSql } from "@varve/postgres";
import { startCluster } from "@varve/testing";
import pg from "pg";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { freeAddresses } from "../../../../../test/support/processes/versioned-node.ts";
import { Database } from "../../src/database/database.ts";
import { openShop, patiently, range, stop, timeout } from "../shop.ts";
import { startSharedServer } from "./server.ts";

const { server, pool } = await startSharedServer();
const cluster = await startCluster({ brokers: 1 });
const varve = await cluster.connect({ onWarning() {} });
afterAll(() => cluster[Symbol.asyncDispose]());

describe.skipIf(server === undefined)("on a real server", { timeout }, () => {
  test("a row that commits after later positions is still sent", async () => {
    const shop = await openShop(varve, pool);
    const slow = await pool.connect();
    onTestFinished(() => slow.release());
    expect(() => shop.outbox.in(slow)).toThrow("not in a transaction");
    await slow.query("BEGIN");
    await shop.outbox.in(slow).send(shop.orders, { key: "grace", value: { n: 0 } });
    await shop.order([1]);
    shop.relay();
    await expect.poll(() => shop.stored(), patiently).toEqual([1]);
    await slow.query("COMMIT");
    await expect.poll(() => shop.stored(), patiently).toEqual([1, 0]);
  });

  test("three relays keep a key's order, and none adds a trigger or keeps a lock", async () => {
    const shop = await openShop(varve, pool);
    for (const _ of range(0, 3)) await shop.relay(await cluster.connect()).ready();
    for (const n of range(0, 100)) await shop.order([n]);
    await expect.poll(() => shop.stored(), patiently).toEqual(range(0, 100));
    expect(
      await shop.query("SELECT FROM pg_trigger UNION ALL SELECT FROM pg_locks WHERE locktype = 'advisory'"),
    ).toEqual([]);
  });

  test("a relay that another client has fenced takes over again", async () => {
    const shop = await openShop(varve, pool);
    shop.relay();
    await shop.order([0]);
    await shop.untilSent();
    const [{ id }] = await shop.query(`SELECT id FROM "${shop.schema}".varve_${shop.name}_relay`);
    const options = { id: `outbox.${shop.name}.${id}` };
    await (await cluster.connect()).transaction((tx) => tx.send(shop.orders, { value: { n: -1 } }), options);
    await shop.order([1]);
    await expect.poll(() => shop.stored(), patiently).toEqual([0, -1, 1]);
  });

  test("two databases whose outboxes have one name both send their rows", async () => {
    const shop = await openShop(varve, pool);
    const twin = defineOutbox({ name: shop.name });
    await Promise.all([twin.sql, twin.sql, twin.sql, sinkSql(), sinkSql()].map((sql) => pool.query(sql)));
    const relay = twin.relay(varve, pool);
    onTestFinished(() => stop(relay));
    shop.relay();
    await shop.transaction((db) => twin.in(db).send(shop.orders, { value: { n: 0 } }));
    await expect.poll(() => shop.stored(), patiently).toEqual([0]);
    await shop.order([1]);
    await expect.poll(() => shop.stored(), patiently).toEqual([0, 1]);
  });

  test("without a cluster, rows are accepted, the status says why they wait, and the relay closes", async () => {
    const shop = await openShop(varve, pool);
    await using absent = createClient((await freeAddresses(1))[0]!, { requestTimeoutMs: 600_000, onWarning() {} });
    const relay = shop.relay(absent);
    await shop.order([0]);
    expect(await shop.outbox.status(pool)).toMatchObject({
      backlog: 1,
      problem: expect.stringMatching(/no relay is active/),
    });
    await stop(relay);
  });

  test("an outage of the database sends no record to deadLetter", async () => {
    const shop = await openShop(varve, pool);
    let isDown = false;
    shop.sink({ deadLetter: () => expect.unreachable() }, async (records, db) => {
      if (!isDown) await server.kill();
      isDown = true;
      await shop.copy(records, db);
    });
    await shop.produce(range(0, 300));
    await shop.untilError(/waiting for the database.*ECONNREFUSED/);
    await expect(once(pool, { idempotencyKey: "job" }, () => {}, { scope: "pay" })).rejects.toThrow(OutageError);
    await server.restart();
    await shop.untilCopied(range(0, 300));
    expect(shop.errors.join()).not.toMatch(/deadLetter/);
  });

  test("a member that hangs in its transaction is replaced, and its writes never commit", async () => {
    const shop = await openShop(varve, pool);
    const [hanging, woken] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    let late: Promise<void> | undefined;
    shop.sink({ timeoutMs: 1_000 }, (records, db) => {
      if (late !== undefined) return shop.copy(records, db);
      hanging.resolve();
      late = shop
        .copy(records, db)
        .then(() => woken.promise)
        .then(() => shop.copy(records, db));
      return late;
    });
    await shop.produce([0]);
    await hanging.promise;
    await shop.untilCopied([0]);
    woken.resolve();
    await expect(late).rejects.toThrow();
    expect(await shop.copied()).toEqual([0]);
  });

  test("a batch that is too slow is halved, and a locked table blames no record", async () => {
    const shop = await openShop(varve, pool);
    const impatient = new pg.Pool({ connectionString: server.url, statement_timeout: 300 });
    const migration = await pool.connect();
    await migration.query(`BEGIN; LOCK TABLE ${shop.copies}`);
    await shop.produce(range(0, 8));
    const handler = (records, db) => (records.length > 4 ? new Promise<void>(() => {}) : shop.copy(records, db));
    const run = shop.sink({ timeoutMs: 2_000, deadLetter: () => expect.unreachable() }, handler, varve, impatient);
    await shop.untilError(/has not finished in 2000 ms; trying smaller batches/);
    await shop.untilError(/from offset 0: canceling statement due to statement timeout$/m);
    await migration.query("COMMIT").finally(() => migration.release());
    await shop.untilCopied(range(0, 8));
    await stop(run).finally(() => impatient.end());
  });

  test("a relay and a sink report an exhausted pool, and close without a connection", async () => {
    const shop = await openShop(varve, pool);
    const small = new pg.Pool({ connectionString: server.url, max: 1 });
    const held = await small.connect();
    const runs = [shop.relay(varve, small), shop.sink({}, shop.copy, varve, small)];
    for (const who of ["outbox", "sink"]) await shop.untilError(new RegExp(`${who} .*all of the pool's are in use`));
    await Promise.all(runs.map(stop));
    held.release();
    await small.end();
  });

  test("a copy of the database stops its own relay and sink, and not the original's rows", async () => {
    const poolOf = (name: string) => new pg.Pool({ connectionString: server.url.replace(/postgres$/, name) });
    await pool.query("CREATE DATABASE original");
    const seed = poolOf("original");
    const shop = await openShop(varve, seed);
    await seed.end();
    await pool.query("CREATE DATABASE staging TEMPLATE original");
    const [original, staging] = [poolOf("original"), poolOf("staging")];
    const order = (n: number) =>
      new Database("the test", original).transaction((db) => shop.outbox.in(db).send(shop.orders, { value: { n } }));
    const first = shop.relay(varve, original);
    await order(0);
    await expect.poll(() => shop.outbox.status(original), patiently).toMatchObject({ backlog: 0 });
    await stop(first);
    const runs = [shop.relay(await cluster.connect(), staging)];
    await shop.untilError(/a copy of it has a relay too/);
    runs.push(shop.relay(varve, original), shop.sink({}, shop.copy, varve, original));
    await order(1);
    await expect.poll(() => shop.stored(), patiently).toEqual([0, 1]);
    runs.push(shop.sink({}, shop.copy, varve, staging));
    await shop.untilError(/has a member that is no sink of this database/);
    await Promise.all(runs.map(stop));
    await Promise.all([original.end(), staging.end()]);
  });

  test("once waits for a read-only server and for its tables", async () => {
    const { schema } = await openShop(varve, pool);
    const standby = new pg.Pool({ connectionString: server.url, options: "-c default_transaction_read_only=on" });
    onTestFinished(() => standby.end());
    const job = { idempotencyKey: "job" };
    await expect(once(standby, job, () => {}, { schema, scope: "pay" })).rejects.toThrow(OutageError);
    await expect(once(pool, job, () => {}, { schema: "pg_catalog", scope: "pay" })).rejects.toThrow("run sinkSql()");
  });

  test("a deadlock or a serialization failure uses no attempt", async () => {
    const shop = await openShop(varve, pool);
    let calls = 0;
    shop.sink({}, async (records, db) => {
      if (++calls <= 5) await db.query("DO $$ BEGIN RAISE EXCEPTION USING ERRCODE = '40P01'; END $$");
      await shop.copy(records, db);
    });
    await shop.produce([0]);
    await shop.untilCopied([0]);
  });

  test("rewinds beside two busy members leave each record once", async () => {
    const shop = await openShop(varve, pool, { partitions: 4 });
    for (const _ of range(0, 2)) shop.sink({ batchSize: 5 });
    for (const round of range(0, 4)) {
      const records = range(100 * round, 100 * round + 100).map((n) => ({ partition: n % 4, value: { n } }));
      await varve.send(shop.orders, records);
      await rewindSink(varve, pool, shop.sinkName, (db) => db.query(`TRUNCATE ${shop.copies}`));
    }
    await expect.poll(async () => (await shop.copied()).sort((a, b) => a - b), patiently).toEqual(range(0, 400));
  });

  test("concurrent deliveries of one job write once", async () => {
    const shop = await openShop(varve, pool);
    const write = (db: pg.PoolClient) => shop.copy([{ value: { n: 1 } }], db);
    const deliver = () => once(pool, { idempotencyKey: "job" }, write, { schema: shop.schema, scope: "pay" });
    expect((await Promise.all(range(0, 8).map(deliver))).filter(Boolean)).toHaveLength(1);
    expect(await shop.copied()).toEqual([1]);
  });

  test("the application's own type parsers change nothing", async () => {
    const types = {
      getTypeParser: (oid: number) => ([20, 23, 114].includes(oid) ? () => 0n : pg.types.getTypeParser(oid)),
    };
    const odd = new pg.Pool({ connectionString: server.url, types });
    const shop = await openShop(varve, pool);
    const runs = [shop.relay(varve, odd), shop.sink({}, shop.copy, varve, odd)];
    await shop.order([0, 1]);
    await shop.untilCopied([0, 1]);
    await odd.end();
    await Promise.all(runs);
  });
});
