// Declares the tests that each library must pass on a real server: its errors, its outages and its time limits.

import { setTimeout as sleep } from "node:timers/promises";
import { OutageError } from "@varve/client";
import { createTables, defineOutbox, isOutage, once, onceInStep, rewindSink, sinkSql } from "@varve/postgres";
import { startCluster } from "@varve/testing";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { openShop, patiently, range, type Shop, stop, timeout } from "../shop.ts";
import { startSharedServer } from "../system/server.ts";
import type { Client, Foreign, Library } from "./libraries.ts";
import { startSilentProxy } from "./silent-proxy.ts";

const errorOf = (work: Promise<unknown>) =>
  work.then(
    () => expect.fail("it has not failed"),
    (error: unknown) => error,
  );

export async function testLibraries(libraries: readonly Library[]): Promise<void> {
  const { server, pool } = await startSharedServer();
  const cluster = await startCluster({ brokers: 1 });
  const varve = await cluster.connect({ onWarning() {} });
  afterAll(() => cluster[Symbol.asyncDispose]());

  describe.skipIf(server === undefined).for(libraries)("$name", { timeout }, (library) => {
    /** Opens a shop whose sink and jobs write through the library. */
    async function open(url = server.url, connectionsMax = 4) {
      const client: Client = await library.open(url, connectionsMax);
      onTestFinished(() => Promise.resolve(client[Symbol.asyncDispose]()));
      const shop: Shop = await openShop(varve, pool);
      const insert = (tx: Foreign, n: number) => client.run(tx, `INSERT INTO ${shop.copies} (n) VALUES (${n})`);
      const copy = async (records: readonly { value: { n: number } }[], tx: Foreign) => {
        for (const { value } of records) await insert(tx, value.n);
      };
      const onceOptions = { scope: "jobs", schema: shop.schema };
      const job = (
        n: number,
        write = (tx: Foreign) => insert(tx, n),
        given: { signal?: AbortSignal; timeoutMs?: number } = {},
      ) =>
        once(client.db, { idempotencyKey: `${n}`, signal: given.signal }, write, {
          ...onceOptions,
          timeoutMs: given.timeoutMs,
        });
      const sink = (options: object = {}) => shop.sink(options, copy, varve, client.db);
      return { client, shop, insert, onceOptions, job, sink };
    }

    test("onceInStep stores a result, and reads it in the next attempt", async () => {
      const { client, onceOptions } = await open();
      const result = { text: `'"$1 ? :a \\ é`, list: [1] };
      const attempt = (value: unknown) => onceInStep(client.db, { idempotencyKey: "a" }, () => value, onceOptions);
      expect([await attempt(result), await attempt(2)]).toEqual([result, result]);
    });

    test("creates the tables in a schema of their own, from three instances at once", async () => {
      const { client, shop } = await open();
      const schema = `${shop.schema} own`;
      const outbox = defineOutbox({ name: "own", schema });
      const create = async () => {
        for (const sql of [outbox.sql, sinkSql({ schema })]) await createTables(client.db, sql);
      };
      await Promise.all(range(0, 3).map(create));
      expect(await shop.query("SELECT FROM pg_tables WHERE schemaname = $1", schema)).toHaveLength(9);
      expect(await outbox.status(pool)).toMatchObject({ backlog: 0 });
    });

    test("joins the application's transaction with any text, and rejects its client and an ended one", async () => {
      const { client, shop, onceOptions } = await open();
      expect(() => shop.outbox.in(client.db)).toThrow("not in a transaction");
      const key = `'"$1 ? :a \\ é`;
      const send = async (tx: Foreign, n: number) => shop.outbox.in(tx).send(shop.orders, { key, value: { n } });
      const sendOnce = (tx: Foreign, n: number) => once(tx, { idempotencyKey: key }, () => send(tx, n), onceOptions);
      let ended: Foreign;
      const rolledBack = client.transaction(async (tx) => {
        ended = tx;
        await sendOnce(tx, 0);
        throw new Error("out of stock");
      });
      await expect(rolledBack).rejects.toThrow("out of stock");
      for (const n of [1, 2])
        await client.transaction(async (tx) => {
          await sendOnce(tx, n);
          // By now the ended transaction's connection is probably this one's.
          await expect(send(ended, 3)).rejects.toThrow();
        });
      shop.relay();
      await shop.untilSent();
      const read = () => Array.fromAsync(varve.consume(shop.orders, { from: "earliest", until: "end" }));
      await expect.poll(() => shop.stored(), patiently).toEqual([1]);
      expect((await read())[0]!.keyText()).toBe(key);
    });

    test("a sink waits at a renamed column with the server's error, and goes on once it is back", async () => {
      const { shop, sink } = await open();
      const letters: unknown[] = [];
      await shop.query(`ALTER TABLE ${shop.copies} RENAME n TO m`);
      await shop.produce([0, 1, 2]);
      sink({ deadLetter: (record: unknown) => letters.push(record) });
      await shop.untilError(/waits at offset 0: .*column "n" of relation "copies" does not exist/s);
      await sleep(2_000);
      await shop.query(`ALTER TABLE ${shop.copies} RENAME m TO n`);
      await shop.untilCopied([0, 1, 2]);
      expect(letters).toEqual([]);
    });

    test("a sink gives a record that breaks a constraint to deadLetter, and is rewound", async () => {
      const { client, shop, insert, sink } = await open();
      await shop.query(`ALTER TABLE ${shop.copies} ADD CHECK (n <> 1)`);
      await shop.produce([0, 1, 2]);
      sink({ deadLetter: (_record: unknown, _error: unknown, tx: Foreign) => insert(tx, -1) });
      await shop.untilCopied([0, -1, 2]);
      await rewindSink(varve, client.db, shop.sinkName, (tx: Foreign) => insert(tx, 100));
      await shop.untilCopied([0, -1, 2, 100, 0, -1, 2]);
    });

    test("tells an outage from a bad record, and a sink and a job wait it out", async () => {
      const { client, shop, insert, job, sink } = await open();
      await shop.query(`ALTER TABLE ${shop.copies} ADD CHECK (n >= 0)`);
      const write = (n: number) => client.transaction((tx) => insert(tx, n));
      expect(await isOutage(client.db, await errorOf(write(-1)))).toBe(false);
      expect(await isOutage(client.db, new TypeError("a bug"))).toBe(false);
      expect(await errorOf(job(-1))).not.toBeInstanceOf(OutageError);

      const letters: unknown[] = [];
      await sink({ deadLetter: (record: unknown) => letters.push(record) }).ready();
      const interrupted = job(10, async (tx) => {
        await server.kill();
        return insert(tx, 10);
      });
      try {
        expect(await errorOf(interrupted)).toBeInstanceOf(OutageError);
        expect(await errorOf(job(10))).toBeInstanceOf(OutageError);
        expect(await isOutage(client.db, await errorOf(write(11)))).toBe(true);
        await shop.produce([0, 1]);
        await shop.untilError(/waiting for the database/);
      } finally {
        await server.restart();
      }
      await shop.untilCopied([0, 1]);
      expect(await job(10)).toBe(true);
      expect(letters).toEqual([]);
    });

    test("`once` ends at its time limit or its job's signal while the connections are silent", async () => {
      using proxy = await startSilentProxy(server.url);
      const { shop, insert, job } = await open(proxy.url);
      const silenced = (then: () => void) => async (tx: Foreign) => {
        proxy.silence();
        then();
        return insert(tx, -1);
      };
      expect(
        await errorOf(
          job(
            0,
            silenced(() => {}),
            { timeoutMs: 2_000 },
          ),
        ),
      ).toBeInstanceOf(OutageError);
      const controller = new AbortController();
      const aborted = job(
        1,
        silenced(() => controller.abort(new Error("the job has timed out"))),
        controller,
      );
      await expect(aborted).rejects.toThrow("the job has timed out");
      // The server ends the silent transaction, which holds the key.
      expect(await job(0)).toBe(true);
      expect(await shop.copied()).toEqual([0]);
    });

    test("jobs in `once` that also query their full pool all finish", async () => {
      const { client, shop, insert, job } = await open();
      const write = (n: number) => async (tx: Foreign) => {
        await client.run(client.db, "SELECT 1");
        return insert(tx, n);
      };
      const deliver = async (n: number): Promise<unknown> =>
        job(n, write(n), { timeoutMs: 3_000 }).catch(async (error: unknown) => {
          expect(error).toBeInstanceOf(OutageError);
          await sleep(200 * n);
          return deliver(n);
        });
      await Promise.all(range(0, 7).map(deliver));
      expect((await shop.copied()).sort()).toEqual(range(0, 7));
    });

    test("a sink that waits for a lock leaves no backends behind", async () => {
      const { shop, sink } = await open(server.url, 20);
      const locker = await pool.connect();
      onTestFinished(() => locker.release(true));
      await locker.query(`BEGIN; LOCK ${shop.copies} IN SHARE MODE`);
      await shop.produce([0]);
      const run = sink({ timeoutMs: 300 });
      const seen = new Set<string>();
      const waiters = async () => {
        const sql = "SELECT pid || ' ' || xact_start AS id FROM pg_stat_activity WHERE wait_event = 'relation'";
        const rows = await shop.query<{ id: string }>(sql);
        for (const { id } of rows) seen.add(id);
        return rows.length;
      };
      while (seen.size < 3) expect(await sleep(20).then(waiters)).toBeLessThan(3);
      await stop(run);
      await expect.poll(waiters, patiently).toBe(0);
    });

    test("`once` survives a crash although the database commits asynchronously", async () => {
      await pool.query("ALTER SYSTEM SET synchronous_commit = off");
      await pool.query("ALTER SYSTEM SET wal_writer_delay = '10 s'");
      await server.kill();
      await server.restart();
      onTestFinished(async () => {
        await pool.query("ALTER SYSTEM RESET ALL");
        await pool.query("SELECT pg_reload_conf()");
      });
      const { shop, job } = await open();
      await pool.query("CHECKPOINT");
      await job(0);
      await server.kill();
      await server.restart();
      await shop.untilCopied([0]);
    });
  });
}
