// Events that go through the outbox, and steps that commit once.

import { defineQueue } from "@varve/client";
import { createTables, once, onceInStep, sinkSql } from "@varve/postgres";
import { startCluster } from "@varve/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { openShop, patiently, stop, timeout } from "../shop.ts";
import { cluster, pool, read, varve } from "./services.ts";

const events = { shipped: z.object({ carrier: z.string() }) };

describe("an event in the outbox", { timeout }, () => {
  test("reaches its job if its transaction commits, in a queue that the relay creates", async () => {
    const shop = await openShop(varve, pool);
    const queue = defineQueue(`${shop.name}.pay`, { steps: true, events });
    await shop.transaction((db) => shop.outbox.in(db).add(queue, "pay", null, { id: "a" }));
    const rolledBack = shop.transaction(async (db) => {
      await shop.outbox.in(db).notify(queue, "a", "shipped", { carrier: "UPS" });
      await shop.outbox.in(db).notify(queue, "a", "shipped", { carrier: 7 } as never);
    });
    await expect(rolledBack).rejects.toMatchObject({ name: "InvalidValueError" });
    await shop.transaction((db) => shop.outbox.in(db).notify(queue, "a", "shipped", { carrier: "DHL" }));
    shop.relay();
    await shop.untilSent();
    expect(await varve.job(queue.name, { jobId: "a" }).steps()).toMatchObject([{ result: { carrier: "DHL" } }]);
    const worker = varve.queue(queue).work({ pay: (job) => job.waitFor("shipped") });
    expect(await varve.queue(queue).job("a").result()).toEqual({ carrier: "DHL" });
    await stop(worker);
    const event = (await read(queue.name))[1]!;
    expect(event.keyText()).toBe("varve.steps/id/a");
    expect(event.headers.map(({ key }) => key)).toEqual(["varve.job.event", "varve.outbox.id"]);
  });

  test("has the time of its call, on the cluster's clock, although the relay sends it later", async () => {
    await using past = await startCluster({ brokers: 1, startTime: new Date("2020-01-01") });
    const client = await past.connect({ onWarning() {} });
    const shop = await openShop(client, pool);
    const queue = defineQueue("pay", { steps: true, events });
    const beforeMs = Date.now();
    await shop.transaction((db) => shop.outbox.in(db).notify(queue, "a", "shipped", { carrier: "DHL" }));
    const table = `"${shop.schema}".varve_${shop.name}_outbox`;
    const [row] = await shop.query<{ time: string }>(`SELECT record_time::text AS time FROM ${table}`);
    expect(Number(row!.time)).toBeGreaterThanOrEqual(beforeMs);
    // As if the relay had been down for three days.
    await shop.query(`UPDATE ${table} SET record_time = record_time - 3 * 86400000`);
    const relay = shop.relay();
    await shop.untilSent();
    await stop(relay);
    const [event] = await Array.fromAsync(client.consume("pay", { from: "earliest", until: "end" }));
    expect((past.now() - event!.timestamp) / 86_400_000).toBeCloseTo(3, 1);
  });

  test("needs a queue with steps, and one of its events", async () => {
    const shop = await openShop(varve, pool);
    const notify = (queue, name) => shop.transaction((db) => shop.outbox.in(db).notify(queue, "a", name));
    await expect(notify("pay", "shipped")).rejects.toThrow("notify takes a queue from defineQueue");
    await expect(notify(defineQueue("pay"), "shipped")).rejects.toThrow("events need steps: true");
    await expect(notify(defineQueue("pay", { steps: true, events }), "lost")).rejects.toThrow("no event named");
  });
});

describe("onceInStep", { timeout }, () => {
  test("writes once and gives the first result, after a failure that follows the commit and after a restart", async () => {
    const shop = await openShop(varve, pool);
    const queue = varve.queue(`${shop.name}.pay`, { steps: true, retry: { attempts: 1 } });
    const results: unknown[] = [];
    let writes = 0;
    const write = async (db) => {
      await shop.copy([{ value: { n: ++writes } }], db);
      return { n: writes, at: new Date(0), text: "\0'$1" };
    };
    const charge = async (step) => {
      if (results.push(await onceInStep(pool, step, write, { schema: shop.schema })) === 1) throw new Error("lost");
    };
    const worker = queue.work(
      {
        async pay(job) {
          await job.step("charge", charge, { retry: { attempts: 2, backoffMs: 1 } });
          if (results.length === 2) throw new Error("the mail server is down");
        },
      },
      { onError() {} },
    );
    await queue.add("pay", {});
    await cluster.drained(queue.name, { timeoutMs: patiently.timeout });
    await queue.redrive({ restart: true });
    await expect.poll(() => results, patiently).toHaveLength(3);
    await stop(worker);
    expect(results).toEqual(Array(3).fill({ n: 1, at: "1970-01-01T00:00:00.000Z", text: "\0'$1" }));
    expect(await shop.copied()).toEqual([1]);
    const kept = `SELECT FROM "${shop.schema}".varve_steps WHERE expires_at > now() + interval '399 days'`;
    expect(await shop.query(kept)).toHaveLength(1);
  });

  test("tells no result from null, and rolls back a result that cannot be stored", async () => {
    const { schema, copy, copied } = await openShop(varve, pool);
    const run = (idempotencyKey: string, result: unknown) =>
      onceInStep(pool, { idempotencyKey }, (db) => copy([{ value: { n: 1 } }], db).then(() => result), { schema });
    for (const result of [1n, new Map(), { bytes: Buffer.alloc(1) }, Number.NaN, "x".repeat(262_144)])
      await expect(run("a", result)).rejects.toThrow("the result cannot be stored");
    expect(await copied()).toEqual([]);
    expect([await run("a", undefined), await run("a", 2)]).toEqual([undefined, undefined]);
    expect([await run("b", null), await run("b", 2)]).toEqual([null, null]);
  });

  test("waits for its table beside those of an earlier release, where once and sinkSql go on working", async () => {
    const { name, schema, query } = await openShop(varve, pool);
    const step = { idempotencyKey: "a" };
    await pool.exec(`DROP TABLE "${schema}".varve_steps; CREATE ROLE ${name};
      GRANT USAGE ON SCHEMA "${schema}" TO ${name}; GRANT ALL ON ALL TABLES IN SCHEMA "${schema}" TO ${name};
      SET ROLE ${name}`);
    onTestFinished(async () => void (await query("RESET ROLE")));
    await createTables(pool, sinkSql({ schema }));
    expect(await once(pool, step, () => {}, { schema, scope: "billing" })).toBe(true);
    await expect(onceInStep(pool, step, () => 1, { schema })).rejects.toMatchObject({
      name: "OutageError",
      message: expect.stringContaining("run sinkSql()"),
    });
    await query("RESET ROLE");
    await createTables(pool, sinkSql({ schema }));
    expect(await onceInStep(pool, step, () => 1, { schema })).toBe(1);
  });
});
