// A restored database, a restored cluster and a forced promotion: the result is exact, or a remedy makes it so.

import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { resumeSink, rewindSink } from "@varve/postgres";
import { describe, expect, test } from "vitest";
import { type Site, startSite } from "../../../../../test/support/backup/site.ts";
import { Database } from "../../src/database/database.ts";
import { Markers } from "../../src/outbox/markers.ts";
import { forgetDeletedPartitions } from "../../src/outbox/sent-rows.ts";
import { outboxTables } from "../../src/outbox/tables.ts";
import { openShop, patiently, range, type Shop, stop, timeout } from "../shop.ts";
import { startSharedServer } from "./server.ts";

const { server, pool } = await startSharedServer();

const untilStopped = (shop: Shop, reason: RegExp) =>
  expect.poll(async () => (await shop.outbox.status(pool)).problem, patiently).toMatch(reason);

async function keysOf(shop: Shop, { varve }: Site): Promise<string[]> {
  const records = await Array.fromAsync(varve.consume(shop.orders, { from: "earliest", until: "end" }));
  return records.map(({ idempotencyKey }) => idempotencyKey);
}

/** Sends and copies the orders 0 to 9, of which a standby gets only 0 to 4. Then promotes it by force. */
async function failOver(options: { keepSentMs?: number }) {
  const [source, standby] = await Promise.all([startSite(), startSite()]);
  const shop = await openShop(source.varve, pool, options);
  await standby.command(`mirror create dr --from varve://${source.address}`);
  const runs = [shop.relay(), shop.sink()];
  await shop.order(range(0, 5));
  await expect.poll(() => shop.stored(standby.varve), patiently).toEqual(range(0, 5));
  await standby.kill();
  await shop.order(range(5, 10));
  await shop.untilCopied(range(0, 10));
  const kept = `SELECT FROM "${shop.schema}".varve_${shop.name}_sent WHERE attributes IS NOT NULL`;
  await shop.untilSent();
  if (options.keepSentMs === 0) await expect.poll(() => shop.query(kept), patiently).toEqual([]);
  const keys = await keysOf(shop, source);
  await Promise.all(runs.map(stop));
  await source.kill();
  await standby.restart();
  await standby.command("mirror promote dr --force --yes");
  await shop.order([10]);
  return { shop, source, standby, keys };
}

describe.skipIf(server === undefined)("after a disaster", { timeout }, () => {
  test("a forced promotion: the relay sends the lost rows again, and a rewound sink is exact", async () => {
    const { shop, source, standby, keys } = await failOver({});
    const relay = shop.relay(standby.varve);
    await expect.poll(() => shop.stored(standby.varve), patiently).toEqual(range(0, 11));
    expect((await keysOf(shop, standby)).slice(0, 10)).toEqual(keys);
    await shop.untilError(/has lost its last 5 records from this outbox; sending them again/);

    await expect(shop.sink({}, shop.copy, standby.varve)).rejects.toMatchObject({
      name: "SinkError",
      reason: "diverged",
    });
    await rewindSink(standby.varve, pool, shop.sinkName, (db) => db.query(`TRUNCATE ${shop.copies}`));
    shop.sink({}, shop.copy, standby.varve);
    await shop.untilCopied(range(0, 11));

    await stop(relay);
    await source.restart();
    await shop.order([11]);
    shop.relay(source.varve);
    await shop.untilError(/has been replaced by/);
    expect(await shop.stored(source.varve)).toEqual(range(0, 10));
  });

  test("a relay does not return to the replaced cluster, also if the standby lacked the marker topic", async () => {
    const { shop, source, standby } = await failOver({});
    await standby.varve.admin.deleteTopics([`outbox.${shop.name}`]).catch((error) => {
      if (error.code !== "UNKNOWN_TOPIC_OR_PARTITION") throw error;
    });
    const relay = shop.relay(standby.varve);
    await expect.poll(() => shop.stored(standby.varve), patiently).toEqual(range(0, 11));
    await shop.untilSent();
    await stop(relay);
    await source.restart();
    await shop.order([11]);
    shop.relay(source.varve);
    await shop.untilError(/has been replaced by/);
    expect(await shop.stored(source.varve)).toEqual(range(0, 10));
    await shop.outbox.resume(pool);
    await expect.poll(() => shop.stored(source.varve), patiently).toEqual(range(0, 12));
  });

  test("a forced promotion without kept rows: both stop, and resume without a repeat", async () => {
    const { shop, standby } = await failOver({ keepSentMs: 0 });
    shop.relay(standby.varve);
    await untilStopped(shop, /older than keepSentMs.*outbox\.resume/);
    expect(await shop.stored(standby.varve)).toEqual(range(0, 5));
    await shop.outbox.resume(pool);
    await expect.poll(() => shop.stored(standby.varve), patiently).toEqual([...range(0, 5), 10]);

    await expect(shop.sink({}, shop.copy, standby.varve)).rejects.toMatchObject({ reason: "diverged" });
    await resumeSink(standby.varve, pool, shop.sinkName);
    shop.sink({}, shop.copy, standby.varve);
    await shop.untilCopied(range(0, 11));
  });

  test("a topic that is missing after a promotion keeps its receipts, and so stops the relay", async () => {
    const { shop, standby } = await failOver({ keepSentMs: 0 });
    const sent = `"${shop.schema}".varve_${shop.name}_sent`;
    await shop.query(`UPDATE ${sent} SET sent_at = now() - interval '2 hours'`);
    await standby.varve.admin.deleteTopic(shop.orders);
    const tables = outboxTables(shop.name, shop.schema);
    const markers = new Markers(standby.varve, shop.name, "");
    const term = { varve: standby.varve, database: new Database("the test", pool), tables, markers };
    await forgetDeletedPartitions({ ...term, tablesId: "", signal: new AbortController().signal, report() {} });
    shop.relay(standby.varve);
    await untilStopped(shop, /older than keepSentMs/);
  });

  test("a restored cluster that has a batch's records but not its marker gets no copy of them", async () => {
    const [source, restored] = await Promise.all([startSite(), startSite()]);
    const shop = await openShop(source.varve, pool);
    const sent = `"${shop.schema}".varve_${shop.name}_sent`;
    const relay = shop.relay();
    await shop.order([0]);
    await shop.untilSent();
    await shop.query(`ALTER TABLE ${sent} ADD CONSTRAINT crash CHECK (false) NOT VALID`);
    await shop.order([1, 2]);
    await shop.untilError(/violates check constraint/);
    await stop(relay);
    await shop.query(`ALTER TABLE ${sent} DROP CONSTRAINT crash`);
    const backups = `file://${mkdtempSync(join(source.directory, "backups-"))}`;
    await source.command(`backup create --to ${backups} --topics !outbox.*`);
    await restored.command(`backup restore --from ${backups} --yes`);

    await shop.order([3]);
    shop.relay(restored.varve);
    await shop.untilSent();
    await expect.poll(() => shop.stored(restored.varve), patiently).toEqual(range(0, 4));
  });

  test("a restored database: sent rows are not sent again, and lost transactions stop the relay", async () => {
    const site = await startSite();
    const shop = await openShop(site.varve, pool);
    await shop.order([0, 1]);
    // A sink takes a backup from before its first start for dropped tables, and stops.
    await shop.sink().ready();
    const restore = await server.backUp();
    shop.relay();
    await shop.untilCopied([0, 1]);
    await restore();
    await shop.order([2]);
    await shop.untilCopied([0, 1, 2]);
    await shop.untilSent();

    await restore();
    await shop.order([3]);
    await untilStopped(shop, /1 rows were sent that this database does not know.*outbox\.resume/);
    await shop.untilCopied([0, 1, 2]);
    await shop.outbox.resume(pool);
    await shop.untilCopied([0, 1, 2, 3]);
    expect(await shop.stored()).toEqual([0, 1, 2, 3]);
  });
});
