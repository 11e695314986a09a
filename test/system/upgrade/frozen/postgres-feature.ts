// The frozen PostgreSQL tables of an outbox, a sink and `once`. A server writes them, and PGlite loads their dump.

import { deepStrictEqual } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { PGlite } from "@electric-sql/pglite";
import type { Connection, Pool } from "@varve/postgres";
import pg from "pg";
import { PostgresServer } from "../../../support/processes/postgres.ts";
import { becomes, type Feature, type Site, valuesOf } from "./feature.ts";
import { createTopic } from "./log-features.ts";

const schema = "varve";
const dumpOf = ({ cluster }: Site) => join(cluster.directory, "postgres.sql");

/** An application that sends payments through an outbox, and applies them with a sink. */
async function openShop({ varve, tree }: Site, pool: Pool & Connection) {
  const entry = pathToFileURL(join(tree, "packages/integrations/postgres/src/index.ts")).href;
  const library = (await import(entry)) as typeof import("@varve/postgres");
  const outbox = library.defineOutbox({ name: "shop", schema });
  const applied = async () =>
    (await pool.query<{ value: string }>("SELECT value FROM applied ORDER BY value")).rows.map(({ value }) => value);
  return {
    /** Creates the tables, or completes those of an earlier release. An application runs it at each start. */
    sql: `${outbox.sql};\n${library.sinkSql({ schema })}`,
    pay: (tx: Connection, value: string) => outbox.in(tx).send("payments", { key: "ada", value }),
    /** Resolves with whether the key was new. */
    once: (idempotencyKey: string) => library.once(pool, { idempotencyKey }, () => {}, { schema, scope: "shop" }),
    /** Runs the relay and the sink until the topic and the table hold exactly `expected`. */
    async runUntil(expected: readonly string[]): Promise<void> {
      const relay = outbox.relay(varve, pool);
      const sink = library.sink(
        varve,
        pool,
        { id: "payments-sink", topics: "payments", schema },
        async (records, tx) => {
          for (const record of records) await tx.query("INSERT INTO applied VALUES ($1)", [record.text()]);
        },
      );
      try {
        await Promise.race([relay, sink, becomes(applied, expected)]);
      } finally {
        for (const run of [relay, sink]) run.close();
        await Promise.all([relay, sink]);
      }
      deepStrictEqual(await valuesOf(varve, "payments"), expected);
    },
  };
}

export const postgres: Feature = {
  name: "postgres",
  since: 8,
  async fill(site) {
    await createTopic(site.varve, "payments");
    await using server = await PostgresServer.start();
    const pool = new pg.Pool({ connectionString: server.url });
    pool.on("error", () => {});
    const shop = await openShop(site, pool);
    await pool.query(`CREATE SCHEMA ${schema}; CREATE TABLE applied (value text); ${shop.sql}`);
    const pay = async (value: string) => {
      const connection = await pool.connect();
      await connection.query("BEGIN");
      await shop.pay(connection, value);
      await connection.query("COMMIT");
      connection.release();
    };
    await pay("1: applied");
    await shop.runUntil(["1: applied"]);
    await site.varve.send("payments", { value: "2: in the topic" });
    await pay("3: in the outbox");
    await shop.once("seen");
    await pool.end();
    writeFileSync(dumpOf(site), await server.dump());
  },
  async use(site) {
    await using pool = new PGlite();
    await pool.exec(`${readFileSync(dumpOf(site), "utf8")}\nRESET ALL;`);
    const shop = await openShop(site, pool);
    await pool.exec(shop.sql);
    deepStrictEqual([await shop.once("seen"), await shop.once("new")], [false, true]);
    await pool.transaction((tx) => shop.pay(tx, "4: new"));
    await shop.runUntil(["1: applied", "2: in the topic", "3: in the outbox", "4: new"]);
  },
};
