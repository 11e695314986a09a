// The relay on pools and servers that are not set up as it would choose.

import { defineOutbox } from "@varve/postgres";
import { startCluster } from "@varve/testing";
import pg from "pg";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { openShop, patiently, range, stop, timeout } from "../shop.ts";
import { startSharedServer } from "./server.ts";

const { server, pool } = await startSharedServer();
const cluster = await startCluster({ brokers: 1 });
const varve = await cluster.connect({ onWarning() {} });
afterAll(() => cluster[Symbol.asyncDispose]());

function openPool(config: object): pg.Pool {
  const opened = new pg.Pool({ connectionString: server.url, ...config }).on("error", () => {});
  onTestFinished(() => opened.end());
  return opened;
}

describe.skipIf(server === undefined)("a relay", { timeout }, () => {
  test.for([
    { name: "parses every type as text", config: { types: { getTypeParser: () => String } } },
    { name: "asks for binary results", config: { binary: true } },
    { name: "reads backslashes as escapes", config: { options: "-c standard_conforming_strings=off" } },
    { name: "prints bytes with escapes", config: { options: "-c bytea_output=escape" } },
  ])("sends the exact bytes through a pool that $name", async ({ config }) => {
    const odd = openPool(config);
    const shop = await openShop(varve, pool);
    const bytes = Uint8Array.from(range(0, 256));
    const records = [
      { key: "ada", value: bytes },
      { key: bytes, value: "" },
    ];
    await shop.transaction((db) => shop.outbox.in(db).send(shop.orders.name, records));
    shop.relay(varve, odd);
    await shop.untilSent();
    const read = () => Array.fromAsync(varve.consume(shop.orders.name, { from: "earliest", until: "end" }));
    await expect.poll(read, patiently).toHaveLength(2);
    const hex = (field: string | Uint8Array | null) => Buffer.from(field!).toString("hex");
    const fieldsOf = ({ key, value }: { key: string | Uint8Array | null; value: string | Uint8Array | null }) => ({
      key: hex(key),
      value: hex(value),
    });
    expect((await read()).map(fieldsOf)).toEqual(records.map(fieldsOf));
    expect(shop.errors).toEqual([]);
  });

  test("stores a problem with quotes and backslashes as it is", async () => {
    const shop = await openShop(varve, pool);
    const sent = `"${shop.schema}".varve_${shop.name}_sent`;
    await shop.query(`ALTER TABLE ${sent} ADD CONSTRAINT "it's \\' $1" CHECK (false)`);
    await shop.order([0]);
    shop.relay();
    await expect.poll(async () => (await shop.outbox.status(pool)).problem, patiently).toContain(`it's \\' $1`);
  });

  describe.for(["serializable", "repeatable\\ read"])("with the default isolation %s", (level) => {
    const config = { options: `-c default_transaction_isolation=${level}` };

    test("three instances that run outbox.sql together make one state row", async () => {
      const strict = openPool(config);
      await Promise.all(range(0, 3).map(() => strict.query("SELECT pg_sleep(0.05)")));
      for (const round of range(0, 10)) {
        const name = `${level.slice(0, 3)}_${round}`;
        await Promise.all(range(0, 3).map(() => strict.query(defineOutbox({ name }).sql)));
        expect((await pool.query(`SELECT FROM varve_${name}_relay`)).rows).toHaveLength(1);
      }
    });

    test("three relays send concurrent writers' rows without a failure", async () => {
      const strict = openPool({ ...config, max: 20 });
      const shop = await openShop(varve, strict);
      for (const _ of range(0, 3)) await shop.relay(await cluster.connect()).ready();
      const write = async (writer: number) => {
        for (const n of range(0, 200)) await shop.order([200 * writer + n], `writer ${writer}`);
      };
      await Promise.all(range(0, 4).map(write));
      await expect.poll(async () => (await shop.stored()).sort((a, b) => a - b), patiently).toEqual(range(0, 800));
      expect(shop.errors).toEqual([]);
    });
  });

  test("reports a database that is down to the cluster, until it is back", async () => {
    const shop = await openShop(varve, pool);
    const relay = shop.relay();
    await relay.ready();
    const reports = async () =>
      (await varve.admin.describeHealth()).findings.flatMap(({ clientError }) => clientError ?? []);
    await server.kill();
    await expect.poll(reports, patiently).toEqual([expect.stringMatching(/waiting for the database.*ECONNREFUSED/)]);
    await server.restart();
    await expect.poll(reports, patiently).toEqual([]);
    await stop(relay);
  });
});
