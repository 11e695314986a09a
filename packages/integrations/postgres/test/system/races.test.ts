// Concurrent transactions, on a real PostgreSQL server and a cluster in memory.

import { createClient, OutageError } from "@varve/client";
import { defineOutbox, once, rewindSink, sinkSql } from "@varve/postgres";
import { startCluster } from "@varve/testing";
import pg from "pg";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { freeAddresses } from "../../../../../test/support/processes/versioned-node.ts";
import { Database } from "../../src/database/database.ts";
import { batchRowsMax } from "../../src/outbox/sender.ts";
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

  test("keeps a key's order when a batch fails while the next one has been read", async () => {
    const shop = await openShop(varve, pool);
    const late = `${shop.name}.late`;
    await shop.transaction((db) => shop.outbox.in(db).send(late, { value: "", partition: 1 }));
    await shop.order(range(0, 2 * batchRowsMax + 1));
    shop.relay();
    await expect.poll(() => shop.outbox.status(pool), patiently).toMatchObject({ backlog: 1 });
    await expect.poll(() => shop.stored(), patiently).toEqual(range(0, 2 * batchRowsMax + 1));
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

  test("a copy of the database stops its own relay and sink, and not the original's rows", async () => {
    const poolOf = (name: string) => new pg.Pool({ connectionString: server.url.replace(/postgres$/, name) });
    await pool.query("CREATE DATABASE original");
    const seed = poolOf("original");
    const shop = await openShop(varve, seed);
    // Without a row of the sink, the copy's sink would stop for missing positions once the original has committed.
    const earlier = shop.sink({}, shop.copy, varve, seed);
    await earlier.ready();
    await stop(earlier);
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
    await expect.poll(async () => (await varve.admin.groups.lag(shop.sinkName.id)).lag, patiently).toBe(0);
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
