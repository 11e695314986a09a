// What a sink and `once` do when a real server, a migration or a pool gets in their way.

import { topic } from "@varve/client";
import { type Connection, once, SinkError, sinkSql } from "@varve/postgres";
import { startCluster } from "@varve/testing";
import { sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import pg from "pg";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import type { Foreign } from "../libraries/libraries.ts";
import { openShop, patiently, range, stop, timeout } from "../shop.ts";
import { startSharedServer } from "./server.ts";

const { server, pool } = await startSharedServer();
const cluster = await startCluster({ brokers: 1 });
const varve = await cluster.connect({ onWarning() {} });
afterAll(() => cluster[Symbol.asyncDispose]());

type Orders = readonly { readonly topic: string; readonly value: { readonly n: number } }[];

/** Opens a pool without a listener for errors, as pg's own examples do. */
function openPool(config: object = {}): pg.Pool {
  const opened = new pg.Pool({ connectionString: server.url, ...config });
  onTestFinished(() => opened.end());
  return opened;
}

function collectLetters() {
  const offsets: number[] = [];
  return { offsets, deadLetter: ({ offset }: { offset: number }) => void offsets.push(offset) };
}

describe.skipIf(server === undefined)("a sink", { timeout }, () => {
  test("stops if a schema tool has dropped its tables, and applies nothing again", async () => {
    const shop = await openShop(varve, pool);
    await shop.produce([0, 1]);
    const first = shop.sink();
    await shop.untilCopied([0, 1]);
    await cluster.drained(shop.sinkName.id);
    await stop(first);
    await shop.query(
      `DROP TABLE ${["sinks", "offsets", "members", "once"].map((name) => `"${shop.schema}".varve_${name}`)}`,
    );
    await pool.query(sinkSql({ schema: shop.schema }));
    await expect(shop.sink()).rejects.toBeInstanceOf(SinkError);
    expect(await shop.copied()).toEqual([0, 1]);
  });

  test("on Drizzle stays in its group at a renamed column, and health has the server's error until it is back", async () => {
    const shop = await openShop(varve, pool);
    const copy = async (records: Orders, tx: Foreign) => {
      for (const { value } of records)
        await tx.execute(sql`INSERT INTO ${sql.raw(shop.copies)} (n) VALUES (${value.n})`);
    };
    shop.sink({}, copy as never, varve, drizzle(pool) as never);
    await shop.produce([0]);
    await shop.untilCopied([0]);
    const members = async () =>
      (await varve.admin.groups.describe(shop.sinkName.id)).members.map(({ memberId }) => memberId);
    const before = await members();
    await shop.query(`ALTER TABLE ${shop.copies} RENAME n TO m`);
    await shop.produce([1, 2]);
    const findings = async () =>
      (await varve.admin.describeHealth()).findings.filter(({ kind }) => kind === "sink-waiting");
    await expect.poll(findings, patiently).toMatchObject([
      {
        what: expect.stringMatching(/offset 1\b/),
        clientError: expect.stringContaining('column "n" of relation "copies" does not exist'),
      },
    ]);
    expect(await members()).toEqual(before);
    await shop.query(`ALTER TABLE ${shop.copies} RENAME m TO n`);
    await shop.untilCopied([0, 1, 2]);
    await expect.poll(findings, patiently).toEqual([]);
  });

  test("applies lines whose orders are in another topic, without a dead letter", async () => {
    const shop = await openShop(varve, pool);
    const lines = topic(`${shop.name}.lines`, z.object({ n: z.number() }));
    await varve.admin.createTopic({ name: lines });
    const parents = `"${shop.schema}".parents`;
    await shop.query(`CREATE TABLE ${parents} (n integer PRIMARY KEY)`);
    await shop.query(`ALTER TABLE ${shop.copies} ADD FOREIGN KEY (n) REFERENCES ${parents}`);
    const { offsets, deadLetter } = collectLetters();
    const write = async (records: Orders, db: Connection) => {
      for (const { topic: name, value } of records)
        await db.query(`INSERT INTO ${name === lines.name ? shop.copies : parents} (n) VALUES ($1)`, [value.n]);
    };
    shop.relay();
    shop.sink({ topics: [lines, shop.orders], deadLetter }, write as never);
    for (const n of range(0, 60))
      await shop.transaction(async (db) => {
        for (const to of [lines, shop.orders]) await shop.outbox.in(db).send(to, { value: { n } });
      });
    await shop.untilCopied(range(0, 60));
    expect(offsets).toEqual([]);
  });

  test("leaves a record of a newer schema to a newer instance", async () => {
    const shop = await openShop(varve, pool);
    const { offsets, deadLetter } = collectLetters();
    await shop.produce([0, 1, 2, 0]);
    const old = shop.sink({ topics: topic(shop.orders.name, z.object({ n: z.literal([0, 1]) })), deadLetter });
    await shop.untilError(/waits at offset 2/);
    shop.sink({ deadLetter });
    await stop(old);
    await shop.untilCopied([0, 1, 2, 0]);
    expect(offsets).toEqual([]);
  });

  test("without deadLetter outlasts a migration that adds a NOT NULL column", async () => {
    const shop = await openShop(varve, pool);
    await shop.query(`ALTER TABLE ${shop.copies} ADD region text NOT NULL`);
    await shop.produce([0, 1]);
    shop.sink();
    await shop.untilError(/waits at offset 0: null value in column "region"/);
    await shop.query(`ALTER TABLE ${shop.copies} ALTER region SET DEFAULT 'eu'`);
    await shop.untilCopied([0, 1]);
  });

  test("halves a batch whose statement has over 65,535 parameters", async () => {
    const shop = await openShop(varve, pool);
    await shop.produce(range(0, 1_000));
    const perRow = 70;
    const { offsets, deadLetter } = collectLetters();
    const sizes: number[] = [];
    shop.sink({ deadLetter }, async (records, db) => {
      sizes.push(records.length);
      const rows = records.map(
        (_, row) => `(coalesce(${range(1, perRow + 1).map((at) => `$${row * perRow + at}::integer`)}))`,
      );
      const values = records.flatMap(({ value }) => range(0, perRow).map(() => value.n));
      await db.query(`INSERT INTO ${shop.copies} (n) VALUES ${rows}`, values);
    });
    await shop.untilCopied(range(0, 1_000));
    expect(sizes[0]).toBe(1_000);
    expect(offsets).toEqual([]);
  });

  test("gives deadLetter a row for which an extension raises an internal error", async () => {
    const shop = await openShop(varve, pool);
    const check = `"${shop.schema}".is_valid`;
    await pool.query(`CREATE FUNCTION ${check}(n integer) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
        IF n = 1 THEN RAISE 'parse error - invalid geometry' USING ERRCODE = 'XX000'; END IF; RETURN true; END $$;
      ALTER TABLE ${shop.copies} ADD CHECK (${check}(n))`);
    const { offsets, deadLetter } = collectLetters();
    await shop.produce([0, 1, 2]);
    shop.sink({ deadLetter });
    await shop.untilCopied([0, 2]);
    expect(offsets).toEqual([1]);
  });

  test("gives deadLetter a row that row-level security rejects", async () => {
    const shop = await openShop(varve, pool);
    await pool.query(`CREATE ROLE tenant LOGIN IN ROLE pg_read_all_data, pg_write_all_data;
      ALTER TABLE ${shop.copies} ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON ${shop.copies} USING (n <> 1)`);
    const tenant = openPool({ connectionString: server.url.replace("test@", "tenant@") });
    const { offsets, deadLetter } = collectLetters();
    await shop.produce([0, 1, 2]);
    shop.sink({ deadLetter }, shop.copy, varve, tenant);
    await shop.untilCopied([0, 2]);
    expect(offsets).toEqual([1]);
  });

  test("keeps a good record that exceeds pg's query_timeout", async () => {
    const shop = await openShop(varve, pool);
    const impatient = openPool({ query_timeout: 1_000 });
    const { offsets, deadLetter } = collectLetters();
    await shop.produce([0]);
    let calls = 0;
    const copy: typeof shop.copy = async (records, db) => {
      if (++calls <= 4) await db.query("SELECT pg_sleep(1.2)");
      await shop.copy(records, db);
    };
    shop.sink({ deadLetter }, copy, varve, impatient);
    await shop.untilCopied([0]);
    expect(offsets).toEqual([]);
  });
});

describe.skipIf(server === undefined)("`once`", { timeout }, () => {
  test.for([
    { name: "a Pool", clientOf: (own: pg.Pool): object => own },
    { name: "Drizzle", clientOf: (own: pg.Pool): object => drizzle(own) },
  ])("on $name survives the end of an idle connection", async ({ clientOf }) => {
    const shop = await openShop(varve, pool);
    const own = openPool({ application_name: shop.name });
    const client = clientOf(own);
    const job = (idempotencyKey: string) =>
      once(client, { idempotencyKey }, () => {}, { scope: "jobs", schema: shop.schema });
    await job("first");
    await shop.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = $1", shop.name);
    await expect.poll(() => own.totalCount, patiently).toBe(0);
    expect(await job("second")).toBe(true);
  });

  test("and the outbox reject an idle client of a pg that cannot tell its transaction's status", async () => {
    const shop = await openShop(varve, pool);
    const idle = await pool.connect();
    onTestFinished(() => idle.release(true));
    // The method came with pg 8.21.
    Object.assign(idle, { getTransactionStatus: undefined });
    const job = once(idle, { idempotencyKey: "key" }, () => {}, { scope: "jobs", schema: shop.schema });
    await expect(job).rejects.toThrow("not in a transaction");
    const send = async () => shop.outbox.in(idle).send(shop.orders, { value: { n: 0 } });
    await expect(send()).rejects.toThrow("not in a transaction");
    expect(await shop.query(`SELECT FROM "${shop.schema}".varve_once`)).toEqual([]);
    expect(await shop.outbox.status(pool)).toMatchObject({ backlog: 0 });
  });

  test("and the outbox reject a wrapper whose `query` goes to a pool, as pg-promise's does", async () => {
    const shop = await openShop(varve, pool);
    const wrapper = { query: async (text: string, values: unknown[]) => (await pool.query(text, values)).rows };
    const send = async () => shop.outbox.in(wrapper).send(shop.orders, { value: { n: 0 } });
    await expect(send()).rejects.toThrow(/transaction/);
    expect(await shop.outbox.status(pool)).toMatchObject({ backlog: 0 });
  });
});
