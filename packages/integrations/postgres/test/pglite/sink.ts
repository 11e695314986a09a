// A sink's positions, and the failures of its handler.

import { setTimeout } from "node:timers/promises";
import { topic } from "@varve/client";
import { resumeSink, rewindSink, SinkError, sink, sinkSql } from "@varve/postgres";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { DeadLetterPacer } from "../../src/sink/dead-letter-pacer.ts";
import { openShop, patiently, range, stop, timeout } from "../shop.ts";
import { cluster, pool, read, varve } from "./services.ts";

describe("a sink", { timeout }, () => {
  test("starts at the earliest record, continues after a restart, and shows its progress in its group", async () => {
    const shop = await openShop(varve, pool);
    await shop.produce(range(0, 25));
    const sizes: number[] = [];
    const first = shop.sink({ batchSize: 10 }, (records, db) => {
      sizes.push(records.length);
      return shop.copy(records, db);
    });
    await cluster.drained(shop.sinkName.id);
    expect(await shop.copied()).toEqual(range(0, 25));
    expect(sizes).toEqual([10, 10, 5]);
    await stop(first);

    await shop.produce([25]);
    shop.sink();
    await shop.untilCopied(range(0, 26));
    expect(shop.errors).toEqual([]);
  });

  test("gives only the bad records to deadLetter, in their offsets' transactions", async () => {
    const shop = await openShop(varve, pool);
    await shop.query(`ALTER TABLE ${shop.copies} ADD CHECK (n <> 5)`);
    await shop.produce(range(0, 8));
    await varve.send(shop.orders.name, { value: "no JSON" });
    await shop.produce([9]);
    shop.sink({ schemaWaitMs: 0, deadLetter: ({ offset }, _, db) => shop.copy([{ value: { n: -offset } }], db) });
    await shop.untilCopied([0, 1, 2, 3, 4, -5, 6, 7, -8, 9]);
    expect(shop.errors).toEqual([
      expect.stringMatching(/offset 5 went to deadLetter/),
      expect.stringMatching(/offset 8/),
    ]);
  });

  test("gets past bad records that fill their fetches, and past a bad last record", async () => {
    const shop = await openShop(varve, pool);
    await shop.query(`ALTER TABLE ${shop.copies} ALTER n SET NOT NULL`);
    const key = "k".repeat(600_000);
    for (const n of [-1, -1, -1, 3, -1]) await varve.send(shop.orders, { key, value: { n } });
    const deadLetter = ({ offset }, _, db) => shop.copy([{ value: { n: 100 + offset } }], db);
    shop.sink({ deadLetter }, async (records, db) => {
      for (const { value } of records)
        await db.query(`INSERT INTO ${shop.copies} (n) VALUES (nullif($1, -1))`, [value.n]);
    });
    await shop.untilCopied([100, 101, 102, 3, 104]);
  });

  test("paces dead letters while every record fails, lets other partitions go on, and heals with the table", async () => {
    const shop = await openShop(varve, pool, { partitions: 2 });
    await shop.query(`ALTER TABLE ${shop.copies} ADD CONSTRAINT negative CHECK (n < 0)`);
    await varve.send(
      shop.orders,
      range(0, 50).map((n) => ({ partition: 0, value: { n } })),
    );
    const letters: number[] = [];
    shop.sink({ deadLetter: ({ offset }) => letters.push(offset) });
    await shop.untilError(/-0 waits at offset \d: .* violates check constraint/);
    await varve.send(shop.orders, { partition: 1, value: { n: -1 } });
    await shop.untilCopied([-1]);
    await shop.query(`ALTER TABLE ${shop.copies} DROP CONSTRAINT negative`);
    await expect.poll(shop.copied, patiently).toContain(49);
    // Ten dead letters in a row take longer than this test may run.
    expect(letters.length).toBeLessThan(10);
    expect([...letters, ...(await shop.copied()).slice(1)]).toEqual(range(0, 50));
  });

  test("doubles the backoff between dead letters up to five minutes, and resets it when a record is applied", () => {
    const pacer = new DeadLetterPacer();
    const seconds: number[] = [];
    for (let second = 0; second < 1_200; second++) {
      if (pacer.runningBackoffMs("orders-0", second * 1_000) !== undefined) continue;
      pacer.noteDeadLetter("orders-0", second * 1_000);
      seconds.push(second);
    }
    expect(seconds).toEqual([0, 1, 3, 7, 15, 31, 63, 127, 255, 511, 811, 1_111]);
    expect(pacer.runningBackoffMs("orders-1", 1_200_000)).toBeUndefined();
    pacer.noteApplied("orders-0");
    expect(pacer.runningBackoffMs("orders-0", 1_200_000)).toBeUndefined();
  });

  test("passes a dead letter above recordBytesMax to the outbox, which sets it aside if its topic is too small", async () => {
    const shop = await openShop(varve, pool);
    const letters = `${shop.name}.letters`;
    await varve.admin.createTopic({ name: letters });
    await varve.send(shop.orders.name, { value: "x".repeat(1_040_000) });
    await shop.produce([1]);
    const headers = { error: "y".repeat(20_000) };
    shop.sink({
      schemaWaitMs: 0,
      deadLetter: ({ value }, _, db) => shop.outbox.in(db).send(letters, { value, headers }),
    });
    await shop.untilCopied([1]);
    shop.relay();
    await shop.untilError(/is set aside/);
    await varve.admin.alterConfigs(letters, { set: { "max.message.bytes": 2_000_000 } });
    await shop.outbox.retry(pool, "all");
    await expect
      .poll(async () => (await read(letters)).map(({ value }) => value!.length), patiently)
      .toEqual([1_040_000]);
    await expect(shop.order([2], "k".repeat(1_048_001))).rejects.toThrow("recordBytesMax");
  });

  test("applies its dead letters once through a second sink", async () => {
    const shop = await openShop(varve, pool);
    const letters = topic(`${shop.name}.letters`, z.object({ n: z.number() }));
    await varve.admin.createTopic({ name: letters.name });
    await shop.query(`ALTER TABLE ${shop.copies} ADD CONSTRAINT two CHECK (n <> 2)`);
    await shop.order(range(0, 4));
    shop.relay();
    shop.sink({ deadLetter: ({ key, value }, _, db) => shop.outbox.in(db).send(letters.name, { key, value }) });
    await shop.untilCopied([0, 1, 3]);
    await shop.query(`ALTER TABLE ${shop.copies} DROP CONSTRAINT two`);
    shop.sink({ id: `${shop.name}-letters`, topics: letters });
    await shop.untilCopied([0, 1, 3, 2]);
  });

  test("waits at a bad record without deadLetter, also if the handler has caught its statement's error", async () => {
    const shop = await openShop(varve, pool);
    await shop.query(`ALTER TABLE ${shop.copies} ADD CONSTRAINT two CHECK (n <> 2)`);
    await shop.produce(range(0, 4));
    shop.sink({}, (records, db) => shop.copy(records, db).catch(() => {}));
    await shop.untilError(/waits at offset 2: .*its error was caught.*varve group skip .* --offset 2/);
    expect(await shop.copied()).toEqual([0, 1]);
    expect((await varve.admin.groups.describe(shop.sinkName.id)).members).toHaveLength(1);
    await shop.query(`ALTER TABLE ${shop.copies} DROP CONSTRAINT two`);
    await shop.untilCopied(range(0, 4));
  });

  test("leaves a fresh record that fails its schema to a newer instance, and gives up on an old one", async () => {
    const shop = await openShop(varve, pool);
    await varve.send(shop.orders.name, { value: '{"n":"0"}', timestamp: Date.now() - 300_000 });
    await varve.send(shop.orders.name, [{ value: '{"n":1}' }, { value: '{"n":"2"}' }, { value: '{"n":3}' }]);
    const letters: number[] = [];
    const deadLetter = ({ offset }) => letters.push(offset);
    const older = shop.sink({ deadLetter });
    await shop.untilError(/waits at offset 2: invalid record.*A newer instance may accept it/);
    await stop(older);
    shop.sink({ deadLetter, topics: topic(shop.orders.name, z.object({ n: z.coerce.number() })) });
    await shop.untilCopied([1, 2, 3]);
    expect(letters).toEqual([0]);
  });

  test("waits at a record that deadLetter fails too", async () => {
    const shop = await openShop(varve, pool);
    await varve.send(shop.orders.name, { value: "a\0b" });
    shop.sink({ schemaWaitMs: 0, deadLetter: (record, _, db) => db.query("SELECT $1::text", [record.text()]) });
    await shop.untilError(/waits at offset 0: deadLetter has failed: invalid byte sequence.*varve group skip/);
  });

  test("applies the backlog of other partitions before it gives up on a record", async () => {
    const shop = await openShop(varve, pool, { partitions: 2 });
    await shop.query(`ALTER TABLE ${shop.copies} ADD UNIQUE (n), ADD parent integer REFERENCES ${shop.copies} (n)`);
    const key = "k".repeat(300_000);
    await varve.send(shop.orders, { partition: 0, value: { n: 100 } });
    for (const n of range(0, 24)) await varve.send(shop.orders, { partition: 1, key, value: { n } });
    const letters: number[] = [];
    shop.sink({ deadLetter: ({ offset }) => letters.push(offset) }, async (records, db) => {
      for (const { value } of records) {
        await db.query(`INSERT INTO ${shop.copies} (n, parent) VALUES ($1, $2)`, [
          value.n,
          value.n === 100 ? 23 : null,
        ]);
        await setTimeout(100);
      }
    });
    await shop.untilCopied([...range(0, 24), 100]);
    expect(letters).toEqual([]);
  });

  test.for(["DROP TABLE varve_sinks, varve_offsets, varve_members, varve_once", "TRUNCATE varve_offsets"])(
    "stops after %s, and resumes at its group's offsets",
    async (statement) => {
      const shop = await openShop(varve, pool);
      await shop.produce([0, 1, 2]);
      const first = shop.sink();
      await cluster.drained(shop.sinkName.id);
      await shop.query(statement.replaceAll("varve_", `"${shop.schema}".varve_`));
      await shop.query(sinkSql({ schema: shop.schema }));
      await shop.produce([3]);
      await expect(first).rejects.toMatchObject({ reason: "missing", message: expect.stringMatching(/no positions/) });
      expect(await resumeSink(varve, pool, shop.sinkName)).toMatchObject([{ partition: 0, to: 3 }]);
      shop.sink();
      await shop.untilCopied([0, 1, 2, 3]);
    },
  );

  test("starts without positions if its group is still at the first record that retention has left", async () => {
    const shop = await openShop(varve, pool);
    await shop.produce([0, 1]);
    await varve.admin.deleteRecords(shop.orders, [{ partition: 0 }]);
    const first = shop.sink();
    await expect.poll(() => varve.admin.groups.offsets(shop.sinkName.id), patiently).toMatchObject([{ offset: 2 }]);
    await stop(first);
    // As with 0.5.0, which stores no row before the first batch.
    await shop.query(`TRUNCATE "${shop.schema}".varve_offsets`);
    await shop.produce([2]);
    await shop.sink().ready();
    await shop.untilCopied([2]);
  });

  test("tells the cluster of a handler that hangs, before its time limit", async () => {
    const shop = await openShop(varve, pool);
    await shop.produce([0]);
    const released = Promise.withResolvers<void>();
    shop.sink({ timeoutMs: 1_000 }, (records, db) => released.promise.then(() => shop.copy(records, db)));
    await shop.untilError(/copier: the handler has not returned\n.*in 1000 ms: the handler has not returned/s);
    const waits = async () => (await varve.admin.groups.describe(shop.sinkName.id)).waits;
    await expect
      .poll(waits, patiently)
      .toMatchObject([{ offset: 0, lastError: expect.stringMatching("not returned") }]);
    released.resolve();
    await shop.untilCopied([0]);
  });

  test("blames the record for a syntax error in its value", async () => {
    const shop = await openShop(varve, pool);
    await shop.produce([0, 1, 2]);
    shop.sink({ deadLetter() {} }, async (records, db) => {
      for (const { value } of records) await db.query("SELECT to_tsquery($1)", [value.n === 1 ? "a b &" : "a"]);
      await shop.copy(records, db);
    });
    await shop.untilCopied([0, 2]);
  });

  test("waits for a missing table without blaming a record", async () => {
    const shop = await openShop(varve, pool);
    await shop.query(`ALTER TABLE ${shop.copies} RENAME TO migrating`);
    await shop.produce([0, 1]);
    shop.sink({ deadLetter: () => expect.unreachable() });
    await shop.untilError(/does not exist/);
    await shop.query(`ALTER TABLE "${shop.schema}".migrating RENAME TO copies`);
    await shop.untilCopied([0, 1]);
  });

  test("rebuilds its table after a rewind, while it is running and idle", async () => {
    const shop = await openShop(varve, pool);
    await shop.produce([0, 1, 2]);
    shop.sink();
    await shop.untilCopied([0, 1, 2]);
    await rewindSink(varve, pool, shop.sinkName, (db) => db.query(`UPDATE ${shop.copies} SET n = -1`));
    await shop.untilCopied([-1, -1, -1, 0, 1, 2]);
  });

  test("stops at a recreated topic, and resumes at its start", async () => {
    const shop = await openShop(varve, pool);
    await shop.produce([0, 1, 2]);
    const first = shop.sink();
    await shop.untilCopied([0, 1, 2]);
    await varve.admin.deleteTopic(shop.orders);
    await varve.admin.createTopic(shop.orders);
    await shop.produce(range(3, 9));
    const error = await first.catch((thrown) => thrown);
    expect(error).toBeInstanceOf(SinkError);
    expect(error).toMatchObject({ reason: "recreated", message: expect.stringMatching(/rewindSink.*resumeSink/) });

    expect(await resumeSink(varve, pool, shop.sinkName)).toEqual([
      { topic: shop.orders.name, partition: 0, from: 3, to: 0 },
    ]);
    shop.sink();
    await shop.untilCopied(range(0, 9));
  });

  test("stops if retention has passed it, and rewinds only with allowPartial", async () => {
    const shop = await openShop(varve, pool);
    await shop.produce([0]);
    const first = shop.sink();
    await shop.untilCopied([0]);
    await stop(first);
    await shop.produce([1, 2]);
    await varve.admin.deleteRecords(shop.orders, [{ partition: 0 }]);
    await shop.produce([3]);
    await expect(shop.sink()).rejects.toMatchObject({ reason: "expired" });
    await resumeSink(varve, pool, shop.sinkName);
    shop.sink();
    await shop.untilCopied([0, 3]);

    const truncate = (db) => db.query(`TRUNCATE ${shop.copies}`);
    await expect(rewindSink(varve, pool, shop.sinkName, truncate)).rejects.toThrow("starts at offset 3");
    await rewindSink(varve, pool, { ...shop.sinkName, allowPartial: true }, truncate);
    await shop.untilCopied([3]);
  });

  test("goes on after retention has deleted only what it has applied, with the transaction markers", async () => {
    const shop = await openShop(varve, pool);
    const first = shop.sink();
    await varve.transaction((tx) => tx.send(shop.orders, { value: { n: 0 } }));
    await expect.poll(() => varve.admin.groups.offsets(shop.sinkName.id), patiently).toMatchObject([{ offset: 2 }]);
    await stop(first);
    await varve.admin.deleteRecords(shop.orders, [{ partition: 0 }]);
    await shop.produce([1]);
    shop.sink();
    await shop.untilCopied([0, 1]);
  });

  test("does not share its group with a sink of another database", async () => {
    const [shop, other] = [await openShop(varve, pool, { partitions: 2 }), await openShop(varve, pool)];
    await shop.sink().ready();
    shop.sink({ schema: other.schema }, other.copy);
    await shop.untilError(/has a member that is no sink of this database/);
  });

  test.for([
    [{ id: "" }, "id must be"],
    [{ topics: [] }, "topics must be"],
    [{ topics: /orders/ }, "topics must be"],
    [{ batchSize: 0 }, "batchSize must be"],
    [{ deadLetter: "orders.dlq" }, "deadLetter must be a function"],
    [{ from: "latest" }, '"from" is not supported'],
  ])("rejects %o", ([options, message]) => {
    expect(() => sink(varve, pool, { id: "a", topics: "b", ...(options as object) }, () => {})).toThrow(
      message as string,
    );
  });
});
