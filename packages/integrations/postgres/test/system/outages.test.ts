// Outages, time limits and large rows, on a real PostgreSQL server. These tests take seconds each.

import { OutageError } from "@varve/client";
import { once } from "@varve/postgres";
import { startCluster } from "@varve/testing";
import pg from "pg";
import { afterAll, describe, expect, test } from "vitest";
import { openShop, patiently, range, stop, timeout } from "../shop.ts";
import { startSharedServer } from "./server.ts";

const { server, pool } = await startSharedServer();
const cluster = await startCluster({ brokers: 1 });
const varve = await cluster.connect({ onWarning() {} });
afterAll(() => cluster[Symbol.asyncDispose]());

describe.skipIf(server === undefined)("on a real server", { timeout }, () => {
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
    await shop.untilError(/has not finished in 2000 ms.*; trying smaller batches/);
    await shop.untilError(/waits at offset 0: canceling statement due to statement timeout/);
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

  test("ends a batch of large rows at its size limit, and sends the rest", async () => {
    const shop = await openShop(varve, pool);
    await shop.order(range(0, 6), "k".repeat(1_000_000));
    shop.relay();
    await shop.untilSent();
    const sizes = `SELECT count(*)::integer FROM "${shop.schema}".varve_${shop.name}_sent GROUP BY batch ORDER BY batch`;
    expect(await shop.query(sizes)).toEqual([{ count: 5 }, { count: 1 }]);
    await expect.poll(() => shop.stored(), patiently).toEqual(range(0, 6));
  });

  test("a sink closes before its group's last commit has failed, while the cluster is down", async () => {
    await using failing = await startCluster({ brokers: 1 });
    const logged: string[] = [];
    const log = (_: string, fields?: { event?: unknown }) => void logged.push(String(fields?.event));
    const client = await failing.connect({ logger: { info: log, warn: log, error: log } });
    const shop = await openShop(client, pool);
    await shop.produce([0]);
    const run = shop.sink({}, (records, db) => {
      failing.kill(1);
      run.close();
      return shop.copy(records, db);
    });
    await run;
    expect(await shop.copied()).toEqual([0]);
    expect(logged).toContain("consumer.started");
    expect(logged).not.toContain("consumer.failed");
  });
});
