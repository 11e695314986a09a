// The module with a database, on PGlite. test/system/recipes/ runs the guide's service against a real server.

import { EventEmitter } from "node:events";
import { PGlite } from "@electric-sql/pglite";
import { defineQueue, topic } from "@varve/client";
import { OnJob, OnRecord } from "@varve/nestjs";
import { OnSink, postgres } from "@varve/nestjs/postgres";
import { defineOutbox } from "@varve/postgres";
import { startCluster } from "@varve/testing";
import { sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/pglite";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { patiently, provider, startApplication } from "./application.ts";

const cluster = await startCluster({ brokers: 1, ports: true });
const varve = await cluster.connect();
afterAll(() => cluster[Symbol.asyncDispose]());
const start = (providers, options) => startApplication(providers, { bootstrap: cluster.bootstrap, ...options });

async function openDatabase(): Promise<PGlite> {
  const pool = new PGlite();
  await pool.query("CREATE TABLE amounts (amount int)");
  return pool;
}

test("a row goes through the relay to the listed sink, and the pool ends last", patiently, async () => {
  const orders = topic("orders", z.number());
  const pool = await openDatabase();
  const client = drizzle(pool);
  const outbox = defineOutbox({ name: "shop", schema: "varve" });
  const rowsAtShutdown = [];
  class Sinks {
    async apply(records, tx) {
      for (const { value } of records) await tx.execute(sql`INSERT INTO amounts VALUES (${value})`);
    }
    async onApplicationShutdown() {
      rowsAtShutdown.push(...(await pool.query("SELECT * FROM amounts")).rows);
    }
  }
  provider(Sinks, { apply: OnSink(orders, { id: "listed" }) });
  provider(Sinks, { apply: OnSink(orders, { id: "unlisted" }) });
  const database = postgres({ pool, client, outbox, schema: "varve" });
  const app = await start([Sinks], { topics: [orders], database, workers: ["listed"] });
  await expect.poll(() => outbox.status(pool), patiently).toMatchObject({ backlog: 0 });
  await client.transaction((tx) => outbox.in(tx).send(orders, { value: 40 }));
  await expect.poll(async () => (await pool.query("SELECT * FROM amounts")).rows, patiently).toHaveLength(1);
  await app.close();
  expect(rowsAtShutdown).toEqual([{ amount: 40 }]);
  expect(pool.closed).toBe(true);
  await expect(varve.admin.groups.describe("unlisted")).rejects.toMatchObject({ code: "GROUP_ID_NOT_FOUND" });
});

test("a handler uses no attempt for the database's fault, and one for its own", patiently, async () => {
  const queue = defineQueue("writes", { jobs: { write: z.object({}) } });
  const pool = await openDatabase();
  const attempts = { job: [], record: [] };
  const failures = ["RAISE 'restarting' USING ERRCODE = '57P03'", "RAISE 'bad value' USING ERRCODE = '22023'", "NULL"];
  const write = (seen, attempt) => pool.query(`DO $$ BEGIN ${failures[seen.push(attempt) - 1]}; END $$`);
  class Writer {
    job({ deliveryCount }) {
      return write(attempts.job, deliveryCount);
    }
    record(_record, { attempt }) {
      return write(attempts.record, attempt);
    }
  }
  await varve.admin.createTopic({ name: "changes" });
  await varve.send("changes", { value: "ada" });
  await varve.queue(queue).add("write", {});
  provider(Writer, { job: OnJob(queue, "write"), record: OnRecord("changes", { group: "writers", from: "earliest" }) });
  await start([Writer], { database: postgres({ pool }) });
  await expect.poll(() => attempts, patiently).toEqual({ job: [1, 1, 2], record: [1, 1, 2] });
});

test("a sink without a database fails the bootstrap", async () => {
  class Totals {
    apply() {}
  }
  provider(Totals, { apply: OnSink("orders", { id: "totals" }) });
  await expect(start([Totals], {})).rejects.toThrow("the sink Totals.apply needs the option database");
});

test("invalid options are rejected by name", () => {
  expect(() => OnSink("orders", {})).toThrow("@OnSink needs an id");
  expect(() => postgres({ pool: {} })).toThrow("pass an ORM as client");
  expect(() => postgres({ pol: {} })).toThrow("postgres has no option pol");
});

test("a lost connection that is never released goes back to its pool, and one that is released does not twice", () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const pool = Object.assign(new EventEmitter(), { totalCount: 0, end() {} });
  postgres({ pool } as never);
  const released: string[] = [];
  const [kept, returned] = ["kept", "returned"].map((name) => {
    const release = () => pool.emit("release", released.push(name), connection);
    const connection = Object.assign(new EventEmitter(), { release });
    pool.emit("acquire", connection);
    connection.emit("error", new Error("Connection terminated unexpectedly"));
    return connection;
  });
  returned.release();
  vi.advanceTimersByTime(2_000);
  kept.release();
  expect(released).toEqual(["returned", "kept"]);
});
