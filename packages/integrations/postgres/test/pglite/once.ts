// The keys that `once` stores.

import { once } from "@varve/postgres";
import { describe, expect, test } from "vitest";
import { openShop, patiently, range, stop, timeout } from "../shop.ts";
import { cluster, pool, varve } from "./services.ts";

describe("once", { timeout }, () => {
  test("applies a job once across a failed attempt and a redrive", async () => {
    const shop = await openShop(varve, pool);
    const queue = varve.queue(`${shop.name}.pay`, { retry: { attempts: 1 } });
    const ran: boolean[] = [];
    const worker = queue.work({
      async pay(job) {
        ran.push(await once(pool, job, (db) => shop.copy([{ value: { n: 1 } }], db), { schema: shop.schema }));
        if (ran.length === 1) throw new Error("the mail server is down");
      },
    });
    await queue.add("pay", {});
    await cluster.drained(queue.name);
    await queue.redrive();
    await expect.poll(() => ran, patiently).toEqual([true, false]);
    await stop(worker);
    expect(await shop.copied()).toEqual([1]);
  });

  test("forgets a key whose write failed, keeps scopes apart, and needs a scope for a record", async () => {
    const { schema } = await openShop(varve, pool);
    const record = { idempotencyKey: "\0".repeat(10_000) };
    const fail = () => Promise.reject(new Error("declined"));
    await expect(once(pool, record, fail, { schema, scope: "billing" })).rejects.toThrow("declined");
    expect(await once(pool, record, () => {}, { schema, scope: "billing" })).toBe(true);
    expect(await once(pool, record, fail, { schema, scope: "billing" })).toBe(false);
    expect(await once(pool, record, () => {}, { schema, scope: "audit" })).toBe(true);
    await expect(once(pool, record, () => {}, { schema })).rejects.toThrow("pass a scope");
  });

  test("deletes expired keys as it goes", async () => {
    const { schema, query } = await openShop(varve, pool);
    await query(`INSERT INTO "${schema}".varve_once SELECT 'old', n, now() FROM generate_series(1, 150) n`);
    for (const n of range(0, 100)) await once(pool, { idempotencyKey: `${n}` }, () => {}, { schema, scope: "new" });
    expect(await query(`SELECT DISTINCT scope FROM "${schema}".varve_once`)).toEqual([{ scope: "new" }]);
  });
});
