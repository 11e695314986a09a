// The rules of a handler's transaction. Generated handlers try them on each library; see system/.

import { setTimeout as sleep } from "node:timers/promises";
import { OutageError } from "@varve/client";
import { isOutage, once, TransactionError, transaction } from "@varve/postgres";
import { drizzle } from "drizzle-orm/pglite";
import { describe, expect, test } from "vitest";
import { parseControl } from "../../src/database/savepoints.ts";
import { openShop, range, timeout } from "../shop.ts";
import { pool, varve } from "./services.ts";

async function openTable() {
  const shop = await openShop(varve, pool);
  return { ...shop, add: (db, n: number) => shop.copy([{ value: { n } }], db) };
}

const ignore = () => {};

describe("a handler's transaction", { timeout }, () => {
  test("rejects a statement after its end", async () => {
    const { add, copied } = await openTable();
    const handle = await transaction(pool, (db) => db);
    await expect(add(handle, 1)).rejects.toThrow(TransactionError);
    expect(await copied()).toEqual([]);
  });

  test("rolls back if the handler has not awaited its statements", async () => {
    const { add, copied } = await openTable();
    const careless = transaction(pool, (db) => {
      add(db, 1)
        .then(() => add(db, 2))
        .catch(ignore);
    });
    await expect(careless).rejects.toThrow("await every statement");
    expect(await copied()).toEqual([]);
  });

  test("makes BEGIN a savepoint, and rejects a COMMIT without one", async () => {
    const { add, copied } = await openTable();
    await transaction(pool, async (db) => {
      for (const [n, end] of ["COMMIT", "ROLLBACK", "end work;"].entries()) {
        await db.query("BEGIN");
        await add(db, n);
        await db.query(end);
      }
    });
    const committing = transaction(pool, (db) => add(db, 9).then(() => db.query("COMMIT").catch(ignore)));
    await expect(committing).rejects.toThrow("sent COMMIT outside a nested transaction");
    expect(await copied()).toEqual([0, 2]);
  });

  test("has the server reject a COMMIT inside other SQL, and ends the sink", async () => {
    const shop = await openTable();
    await shop.produce([0, 1]);
    const run = shop.sink({}, (_, db) => db.exec(`INSERT INTO ${shop.copies} (n) VALUES (0); COMMIT`));
    await expect(run).rejects.toThrow("has ended its transaction");
    shop.sink();
    await shop.untilCopied([0, 1]);
  });

  test("undoes a nested transaction that waits, and rejects what it has left running", async () => {
    const { add, copied } = await openTable();
    await transaction(pool, async (db) => {
      const late = Promise.withResolvers<void>();
      let left: Promise<unknown> | undefined;
      await transaction(db, async () => {
        await add(db, 1);
        await sleep(1);
        await add(db, 2);
        left = late.promise.then(() => add(db, 3));
        throw new Error("out of stock");
      }).catch(ignore);
      late.resolve();
      await expect(left).rejects.toThrow(TransactionError);
      await add(db, 4);
    });
    expect(await copied()).toEqual([4]);
  });

  test("fails if a nested rollback would undo another branch's write", async () => {
    const { add, copied } = await openTable();
    const shared = transaction(pool, async (db) => {
      const [opened, written] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const nested = transaction(db, async () => {
        opened.resolve();
        await written.promise;
        throw new Error("out of stock");
      });
      await opened.promise;
      await add(db, 1);
      written.resolve();
      await nested.catch(ignore);
    });
    await expect(shared).rejects.toThrow("other code may have written meanwhile");
    expect(await copied()).toEqual([]);
  });

  test("undoes both nested transactions if the inner one has caught an error, and cannot commit", async () => {
    const { add, copied } = await openTable();
    await transaction(pool, async (db) => {
      const outer = transaction(db, async () => {
        await add(db, 1);
        await transaction(db, () => db.query("SELECT 1 / 0").catch(ignore));
      });
      await expect(outer).rejects.toThrow("current transaction is aborted");
      await add(db, 2);
    });
    expect(await copied()).toEqual([2]);
  });

  test("awaits a returned array of promises, and rejects one of an ORM's queries", async () => {
    const { add, copied, copies, schema } = await openTable();
    await transaction(pool, (db) => [1, 2].map((n) => add(db, n).then(() => add(db, n + 2))));
    const lazy = (tx) => [5, 6].map((n) => tx.execute(`INSERT INTO ${copies} (n) VALUES (${n})`));
    await expect(transaction(drizzle(pool), lazy)).rejects.toThrow("pass it to Promise.all");
    const job = { idempotencyKey: "a" };
    await expect(once(drizzle(pool), job, lazy, { schema, scope: "pay" })).rejects.toThrow("pass it to Promise.all");
    expect(await copied()).toEqual([1, 2, 3, 4]);
  });

  test("lets a sink apply records one by one if their nested transactions overlap", async () => {
    const shop = await openTable();
    await shop.produce(range(0, 4));
    const apply = async ({ value: { n } }, db) => {
      await shop.add(db, n);
      if (n === 2) throw new Error("a duplicate");
    };
    shop.sink({}, (records, db) =>
      Promise.all(records.map((record) => transaction(db, () => apply(record, db)).catch(ignore))),
    );
    await shop.untilCopied([0, 1, 3]);
    expect(shop.errors).toEqual([expect.stringMatching(/nested transaction rolled back.*Trying smaller batches/)]);
  });

  test("gives an ORM its own transaction, and names the server's error behind the ORM's", async () => {
    const shop = await openTable();
    await shop.produce([0, 1]);
    const insert = (records, tx) => tx.execute(`INSERT INTO ${shop.copies} (m, n) VALUES (0, ${records.length})`);
    shop.sink({}, insert, varve, drizzle(pool));
    await shop.untilError(/waits at offset 0: Failed query.*column "m" of relation "copies" does not exist/s);
    await shop.query(`ALTER TABLE ${shop.copies} ADD m integer`);
    await shop.untilCopied([1, 1]);
  });

  test("ends at the job's signal, and keeps neither its key nor its writes", async () => {
    const { add, copied, schema } = await openTable();
    const controller = new AbortController();
    const hang = async (db) => {
      await add(db, 1);
      controller.abort(new Error("the job has timed out"));
      await new Promise(ignore);
    };
    const options = { schema, scope: "pay" };
    await expect(once(pool, { idempotencyKey: "a", signal: controller.signal }, hang, options)).rejects.toThrow(
      "timed out",
    );
    const limited = once(pool, { idempotencyKey: "a" }, () => new Promise(ignore), { ...options, timeoutMs: 100 });
    await expect(limited).rejects.toThrow(OutageError);
    expect(await once(pool, { idempotencyKey: "a" }, (db) => add(db, 2), options)).toBe(true);
    expect(await copied()).toEqual([2]);
  });

  test.for([
    ["SELECT missing", true],
    ["SELECT 1 / 0", false],
  ] as const)("counts the error of %s as an outage: %s", async ([sql, expected]) => {
    expect(await isOutage(pool, await pool.query(sql).catch((error) => error))).toBe(expected);
  });

  test.for([
    ["begin isolation level serializable;", { verb: "begin", modes: "isolation level serializable" }],
    ["START TRANSACTION", { verb: "begin", modes: "" }],
    ["/* trace */ COMMIT -- done", { verb: "commit" }],
    ['ROLLBACK TO SAVEPOINT "a b"', { verb: "rollback to", name: "a b" }],
    ["release sp1", { verb: "release", name: "sp1" }],
    ["BEGIN; SELECT 1", undefined],
    ["SET LOCAL role app", undefined],
    ["COMMIT AND CHAIN", undefined],
  ] as const)("reads %s", ([text, control]) => {
    expect(parseControl(text)).toEqual(control);
  });
});
