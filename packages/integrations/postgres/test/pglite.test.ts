// The outbox, the sink and `once` on PGlite and a cluster in memory. Races need a real server; see system/.

import { PGlite } from "@electric-sql/pglite";
import { defineQueue, HandlerError, topic } from "@varve/client";
import { defineOutbox, once, resumeSink, rewindSink, SinkError, sink, sinkSql } from "@varve/postgres";
import { startCluster } from "@varve/testing";
import { afterAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { openShop, patiently, range, stop, timeout } from "./shop.ts";

const pool = new PGlite();
const cluster = await startCluster({ brokers: 1 });
const varve = await cluster.connect({ onWarning() {} });
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await pool.close();
});

const read = (name: string) => Array.fromAsync(varve.consume(name, { from: "earliest", until: "end" }));

describe("an outbox", { timeout }, () => {
  test("sends committed rows once and in order, and no row of a rollback", async () => {
    const shop = await openShop(varve, pool);
    await shop.order(range(0, 1_500));
    const rolledBack = shop.transaction(async (db) => {
      await shop.outbox.in(db).send(shop.orders, { value: { n: -1 } });
      throw new Error("out of stock");
    });
    await expect(rolledBack).rejects.toThrow("out of stock");
    expect(await shop.outbox.status(pool)).toMatchObject({
      backlog: 1_500,
      problem: expect.stringMatching(/no relay/),
    });

    shop.relay();
    await shop.order([1_500]);
    await shop.untilSent();
    await expect.poll(() => shop.stored(), patiently).toEqual(range(0, 1_501));
    expect(await shop.outbox.status(pool)).toEqual({ backlog: 0, oldestAgeMs: 0, failed: 0, problem: undefined });
    expect(shop.errors).toEqual([]);
  });

  test("keeps a record's bytes, headers, time and partition", async () => {
    const shop = await openShop(varve, pool, { partitions: 3 });
    const bytes = Uint8Array.from(range(0, 256));
    const headers = [
      ["a\0'$1?", bytes],
      ["empty", null],
    ] as const;
    const timestamp = Date.now() - 5_000;
    await shop.transaction((db) =>
      shop.outbox.in(db).send(shop.orders.name, { key: bytes, value: null, headers, timestamp, partition: 2 }),
    );
    shop.relay();
    await expect.poll(() => read(shop.orders.name), patiently).toHaveLength(1);
    const [record] = await read(shop.orders.name);
    expect(record).toMatchObject({ value: null, timestamp, partition: 2 });
    expect([...record!.key!]).toEqual([...bytes]);
    expect(record!.headers.map(({ key }) => key)).toEqual(["a\0'$1?", "empty", "varve.outbox.id"]);
    expect([...record!.headers[0]!.value!]).toEqual([...bytes]);
  });

  test("keeps the order of concurrent sends whose schema is async", async () => {
    const shop = await openShop(varve, pool);
    const delay = (n: number) => new Promise<boolean>((resolve) => setTimeout(resolve, 30 - 10 * n, true));
    const slow = topic(shop.orders.name, z.object({ n: z.number().refine(delay) }));
    await shop.transaction((db) => Promise.all([0, 1, 2].map((n) => shop.outbox.in(db).send(slow, { value: { n } }))));
    shop.relay();
    await expect.poll(() => shop.stored(), patiently).toEqual([0, 1, 2]);
  });

  test("adds named jobs with their options, and creates their queue", async () => {
    const shop = await openShop(varve, pool);
    const mail = defineQueue(`${shop.name}.mail`, { jobs: { confirm: z.object({ to: z.string() }) } });
    await shop.transaction(async (db) => {
      const writer = shop.outbox.in(db);
      await writer.add(mail, "confirm", { to: "later" }, { delayMs: 3_600_000 });
      await writer.add(mail, "confirm", { to: "ada" }, { id: "ada" });
      await writer.add(mail, "confirm", { to: "ada again" }, { id: "ada" });
      await writer.add(mail, "confirm", { to: "urgent" }, { priority: 5 });
    });
    shop.relay();
    await shop.untilSent();
    const mailed: string[] = [];
    const worker = varve.queue(mail).work({ confirm: ({ data }) => void mailed.push(data.to) }, { concurrency: 1 });
    await cluster.drained(mail.name, { ignoreDelayed: true });
    await stop(worker);
    expect(mailed).toEqual(["urgent", "ada"]);
    expect(await varve.queue(mail).counts()).toMatchObject({ delayed: 1 });
  });

  test.for([
    { record: { value: { n: "one" } }, error: /InvalidValueError/ },
    { record: { value: { n: 1 }, key: "k".repeat(1_048_001) }, error: /over 1048000 bytes/ },
    { record: { value: { n: 1 }, key: 7 }, error: /key must be a string/ },
    { record: { value: { n: 1 }, headers: { a: {} } }, error: /header must be a string/ },
    { record: { value: { n: 1 }, partition: -1 }, error: /partition must be a whole number/ },
    { record: { value: { n: 1 }, jobOptions: { delayMs: 1 } }, error: /"jobOptions" is not supported/ },
  ])("rejects a whole call in the application's transaction: $error", async ({ record, error }) => {
    const shop = await openShop(varve, pool);
    await shop.transaction(async (db) => {
      const sent = shop.outbox.in(db).send(shop.orders, [{ value: { n: 0 } }, record as never]);
      expect(String(await sent.catch((thrown) => thrown))).toMatch(error);
    });
    expect(await shop.outbox.status(pool)).toMatchObject({ backlog: 0 });
  });

  test("rejects a pool in place of a transaction, and names that would need escaping", () => {
    expect(() => defineOutbox({ name: "shop" }).in(pool)).toThrow("not in a transaction");
    expect(() => defineOutbox({ name: "shop" }).in({})).toThrow("expected a transaction of pg");
    expect(() => defineOutbox({ name: 'a"; DROP TABLE b' })).toThrow("name must be");
    for (const schema of ['a"b', "a'b", "a$$b", "a?b"]) expect(() => sinkSql({ schema })).toThrow("schema must be");
  });

  test("sets aside a row that the topic rejects, holds only its key, and retries it in order", async () => {
    const shop = await openShop(varve, pool);
    await varve.admin.alterConfigs(shop.orders, { set: { "max.message.bytes": 20_000 } });
    await shop.order([0]);
    await shop.transaction((db) =>
      shop.outbox.in(db).send(shop.orders, { key: "ada", value: { n: 1 }, headers: { note: "x".repeat(30_000) } }),
    );
    await shop.order([2]);
    await shop.order(range(3, 40), "grace");
    shop.relay();
    await expect.poll(() => shop.stored(), patiently).toEqual([0, ...range(3, 40)]);
    await expect.poll(() => shop.outbox.status(pool), patiently).toMatchObject({ backlog: 1, failed: 1 });
    expect((await shop.outbox.status(pool)).oldestAgeMs).toBeGreaterThan(0);
    const [failed] = await shop.outbox.failed(pool);
    expect(failed).toMatchObject({
      topic: shop.orders.name,
      key: "ada",
      error: expect.stringMatching(/max.message.bytes/),
    });
    expect(shop.errors).toEqual([expect.stringContaining(`row ${failed!.id} is set aside`)]);

    await varve.admin.alterConfigs(shop.orders, { unset: ["max.message.bytes"] });
    expect(await shop.outbox.retry(pool, [failed!.id])).toBe(1);
    await expect.poll(() => shop.stored(), patiently).toEqual([0, ...range(3, 40), 1, 2]);
  });

  test("releases a key when its failed row is discarded", async () => {
    const shop = await openShop(varve, pool);
    await shop.transaction((db) => shop.outbox.in(db).send(shop.orders, { key: "ada", value: { n: 0 }, partition: 9 }));
    await shop.order([1]);
    shop.relay();
    await expect.poll(() => shop.outbox.status(pool), patiently).toMatchObject({ backlog: 1, failed: 1 });
    expect(await shop.outbox.discard(pool, "all")).toBe(1);
    await expect.poll(() => shop.stored(), patiently).toEqual([1]);
  });

  test("sends other topics between the attempts at many rejected rows", async () => {
    const shop = await openShop(varve, pool);
    const keyed = `${shop.name}.keyed`;
    await varve.admin.createTopic({ name: keyed, config: { "cleanup.policy": "compact" } });
    await shop.transaction((db) =>
      shop.outbox.in(db).send(
        keyed,
        range(0, 2_000).map(() => ({ value: "no key" })),
      ),
    );
    await shop.order([0]);
    const relay = shop.relay();
    await expect.poll(() => shop.stored(), patiently).toEqual([0]);
    await stop(relay);
    expect((await shop.outbox.status(pool)).failed).toBeLessThan(1_000);
    expect(await shop.outbox.discard(pool, { topic: keyed })).toBe(2_000);
  });

  test("waits for a missing topic, and sends the other topics meanwhile", async () => {
    const shop = await openShop(varve, pool);
    const late = `${shop.name}.late`;
    await shop.transaction((db) => shop.outbox.in(db).send(late, { value: "early" }));
    await shop.order([0]);
    shop.relay();
    await expect.poll(() => shop.stored(), patiently).toEqual([0]);
    await shop.untilError(/the rows for shop_\d+\.late are waiting/);
    await varve.admin.createTopic({ name: late });
    await shop.untilSent();
    await expect.poll(async () => (await read(late)).map((record) => record.text()), patiently).toEqual(["early"]);
  });

  test("does not resend a batch that was committed just before its relay failed", async () => {
    const shop = await openShop(varve, pool);
    const sent = `"${shop.schema}".varve_${shop.name}_sent`;
    await shop.query(`ALTER TABLE ${sent} ADD CONSTRAINT crash CHECK (false)`);
    await shop.order([0, 1]);
    const first = shop.relay();
    await shop.untilError(/violates check constraint/);
    await stop(first);
    await shop.query(`ALTER TABLE ${sent} DROP CONSTRAINT crash`);
    await shop.order([2]);
    shop.relay();
    await shop.untilSent();
    await expect.poll(() => shop.stored(), patiently).toEqual([0, 1, 2]);
  });

  test("passes from one instance to another, and back to one that was fenced", async () => {
    const shop = await openShop(varve, pool);
    await using other = await cluster.connect();
    let active = shop.relay();
    for (const [n, client] of [other, varve, other].entries()) {
      await shop.order([n]);
      await shop.untilSent();
      const next = shop.relay(client);
      await next.ready();
      await stop(active);
      active = next;
    }
    await expect.poll(() => shop.stored(), patiently).toEqual([0, 1, 2]);
  });

  test("goes on exactly after its marker topic is deleted", async () => {
    const shop = await openShop(varve, pool);
    shop.relay();
    await shop.order([0, 1]);
    await shop.untilSent();
    await varve.admin.deleteTopic(`outbox.${shop.name}`);
    await shop.order([2]);
    await shop.untilSent();
    await expect.poll(() => shop.stored(), patiently).toEqual([0, 1, 2]);
  });

  test("keeps only a bare receipt of each partition once keepSentMs has passed", async () => {
    const shop = await openShop(varve, pool, { keepSentMs: 0, partitions: 2 });
    await shop.transaction((db) =>
      shop.outbox.in(db).send(
        shop.orders,
        range(0, 10).map((n) => ({ key: "ada", value: { n }, partition: n % 2 })),
      ),
    );
    shop.relay();
    const kept = () =>
      shop.query(`SELECT partition, key, value FROM "${shop.schema}".varve_${shop.name}_sent ORDER BY 1`);
    await expect.poll(kept, patiently).toEqual([0, 1].map((partition) => ({ partition, key: null, value: null })));
  });

  test("names missing tables and those of a later release, and ends with its client", async () => {
    const shop = await openShop(varve, pool);
    await expect(defineOutbox({ name: "absent" }).status(pool)).rejects.toThrow("run outbox.sql in a migration");
    await shop.query(`UPDATE "${shop.schema}".varve_${shop.name}_relay SET version = 2`);
    await shop.query(shop.outbox.sql);
    const client = await cluster.connect();
    const relay = shop.relay(client);
    await shop.untilError(/has version 2, but this @varve\/postgres needs 1/);
    await client.close();
    await relay;
  });
});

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

    await varve.admin.groups.seek(shop.sinkName.id, "earliest");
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
    shop.sink({ deadLetter: ({ offset }, _, db) => shop.copy([{ value: { n: -offset } }], db) });
    await shop.untilCopied([0, 1, 2, 3, 4, -5, 6, 7, -8, 9]);
    expect(shop.errors).toEqual([
      expect.stringMatching(/offset 5 went to deadLetter/),
      expect.stringMatching(/offset 8/),
    ]);
  });

  test("ends at a bad record without deadLetter, also if the handler has caught its statement's error", async () => {
    const shop = await openShop(varve, pool);
    await shop.query(`ALTER TABLE ${shop.copies} ADD CHECK (n <> 2)`);
    await shop.produce(range(0, 4));
    const error = await shop
      .sink({}, (records, db) => shop.copy(records, db).catch(() => {}))
      .catch((thrown) => thrown);
    expect(error).toBeInstanceOf(HandlerError);
    expect(error).toMatchObject({ offset: 2, message: expect.stringMatching(/its error was caught/) });
    expect(await shop.copied()).toEqual([0, 1]);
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
