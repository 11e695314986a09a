// 100,000 rows go from one table to another, while relays, sinks, brokers and the database are killed and frozen.

import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { defineOutbox, sinkSql } from "@varve/postgres";
import pg from "pg";
import { expect, onTestFinished, test } from "vitest";
import { hasPgBouncer, PostgresServer } from "../../../../../test/support/processes/postgres.ts";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { Database } from "../../src/database/database.ts";
import { range } from "../shop.ts";

const rowCount = 100_000;
const customers = 20;
const rowsPerTransaction = 50;
/** Longer than a relay's lease and a sink's session, so that another takes over and the frozen one wakes as a zombie. */
const zombieMs = 13_000;
const patiently = { timeout: 300_000, interval: 250 };
const outbox = defineOutbox({ name: "shop" });

class Service {
  readonly #args: readonly string[];
  readonly #log: string[];
  #child!: ChildProcess;

  constructor(args: readonly string[], log: string[]) {
    this.#args = args;
    this.#log = log;
    this.restart();
    onTestFinished(() => void this.#child.kill("SIGKILL"));
  }

  get hasExited(): boolean {
    return this.#child.exitCode !== null;
  }

  restart(): void {
    expect(this.#child?.exitCode ?? null, this.#log.join("")).toBe(null);
    this.#child?.kill("SIGKILL");
    this.#child = spawn(process.execPath, [join(import.meta.dirname, "service.ts"), ...this.#args]);
    for (const stream of [this.#child.stdout!, this.#child.stderr!])
      stream.on("data", (text) => this.#log.push(`${this.#args[0]}: ${text}`));
  }

  async freeze(): Promise<void> {
    this.#child.kill("SIGSTOP");
    await sleep(zombieMs);
    this.#child.kill("SIGCONT");
  }
}

/** Numbers a customer's orders under that customer's row lock. One transaction in ten rolls back. */
async function placeOrders(database: Database, customer: number, rollsBack: boolean): Promise<void> {
  await database.transaction(async (db) => {
    const counting = "UPDATE customers SET orders = orders + $2 WHERE id = $1 AND orders < $3 RETURNING orders";
    const { rows } = await db.query(counting, [customer, rowsPerTransaction, rowCount / customers]);
    if (rows.length === 0) return;
    const numbers = range(rows[0].orders - rowsPerTransaction, rows[0].orders);
    await db.query("INSERT INTO orders SELECT $1, unnest($2::integer[])", [customer, numbers]);
    const records = numbers.map((n) => ({ key: String(customer), value: String(n) }));
    await outbox.in(db).send("orders", records);
    if (rollsBack) throw new Error("rolled back");
  });
}

test.skipIf(!hasPgBouncer).for(["directly", "through PgBouncer"])(
  "each row arrives once and in its key's order, %s",
  { timeout: 900_000 },
  async (route) => {
    await using server = await PostgresServer.start();
    await using cluster = await startProtocolCluster({
      enable: [],
      settings: { "transaction.state.log.num.partitions": "3" },
    });
    const url = route === "directly" ? server.url : await server.startBouncer();
    const pool = new pg.Pool({ connectionString: url }).on("error", () => {});
    onTestFinished(() => pool.end());
    const database = new Database("the test", pool, 30_000);
    const count = async (from: string) => Number((await pool.query(`SELECT count(*) FROM ${from}`)).rows[0].count);
    await expect.poll(() => pool.query("SELECT"), patiently).toBeDefined();
    await pool.query(`${outbox.sql} ${sinkSql()}
      CREATE TABLE customers AS SELECT id, 0 AS orders FROM generate_series(0, ${customers - 1}) id;
      CREATE TABLE orders (customer integer, n integer);
      CREATE TABLE copies (arrival serial, customer integer, n integer)`);
    await cluster.varve.admin.createTopic({ name: "orders", partitions: 6 });
    const log: string[] = [];
    const start = (role: string) => range(0, 2).map(() => new Service([role, cluster.bootstrap, url], log));
    const [relays, sinks] = [start("relay"), start("sink")];

    const killBroker = async (nodeId) => {
      await cluster.kill(nodeId);
      await cluster.restart(nodeId);
    };
    const freezeBroker = async (nodeId) => {
      cluster.supervisor.pause(nodeId);
      await sleep(5_000);
      cluster.supervisor.resume(nodeId);
    };
    const faults = [
      () => [relays[0]!, sinks[0]!].map((service) => service.restart()),
      () => [relays[1]!.freeze(), sinks[1]!.freeze(), killBroker(1)],
      () => [server.kill().then(() => server.restart())],
      () => [relays[0]!.freeze(), sinks[0]!.freeze(), server.freeze(3_000)],
      () => [killBroker(2), relays[1]!.restart(), sinks[1]!.restart()],
      () => [freezeBroker(3), server.kill().then(() => server.restart())],
    ];
    // The writers' pace follows the faults, so that each fault meets rows in flight.
    let pauseMs = 100;
    let isWriting = true;
    onTestFinished(() => {
      isWriting = false;
    });
    const writers = range(0, 2).map(async (writer) => {
      for (let turn = writer; isWriting; turn++) {
        await placeOrders(database, turn % customers, Math.random() < 0.1).catch(() => sleep(100));
        await sleep(pauseMs);
      }
    });
    for (const fault of faults) {
      const copied = await count("copies").catch(() => 0);
      await expect.poll(() => count("copies"), { ...patiently, message: log.join("") }).toBeGreaterThan(copied);
      await Promise.all(fault());
      pauseMs = (await count("orders").catch(() => 0)) > 0.7 * rowCount ? 2_000 : 100;
    }
    pauseMs = 0;
    await expect.poll(() => count("orders"), patiently).toBe(rowCount);
    isWriting = false;
    await Promise.all(writers);
    await expect.poll(() => outbox.status(pool), patiently).toMatchObject({ backlog: 0, failed: 0 });
    await expect.poll(async () => (await cluster.varve.admin.groups.lag("copier")).lag, patiently).toBe(0);
    await expect.poll(() => count("copies"), patiently).toBeGreaterThanOrEqual(rowCount);

    expect(await count("copies")).toBe(rowCount);
    expect(await count("(SELECT * FROM orders EXCEPT SELECT customer, n FROM copies) missing")).toBe(0);
    const ranks = "SELECT n, row_number() OVER (PARTITION BY customer ORDER BY arrival) - 1 AS rank FROM copies";
    expect(await count(`(${ranks}) ranked WHERE n <> rank`)).toBe(0);
    expect([...relays, ...sinks].filter(({ hasExited }) => hasExited)).toEqual([]);
    expect(cluster.crashes).toEqual([]);
  },
);
