// Adding rows, and the relay.

import { defineQueue, topic } from "@varve/client";
import { defineOutbox, sinkSql } from "@varve/postgres";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { openShop, patiently, range, stop, timeout } from "../shop.ts";
import { cluster, pool, read, varve } from "./services.ts";

describe("an outbox", { timeout }, () => {
  test("sends committed rows once and in order, and no row of a rollback", async () => {
    const shop = await openShop(varve, pool);
    await shop.order(range(0, 150));
    const rolledBack = shop.transaction(async (db) => {
      await shop.outbox.in(db).send(shop.orders, { value: { n: -1 } });
      throw new Error("out of stock");
    });
    await expect(rolledBack).rejects.toThrow("out of stock");
    expect(await shop.outbox.status(pool)).toMatchObject({
      backlog: 150,
      problem: expect.stringMatching(/no relay/),
    });

    shop.relay();
    await shop.order([150]);
    await shop.untilSent();
    await expect.poll(() => shop.stored(), patiently).toEqual(range(0, 151));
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
        range(0, 100).map(() => ({ value: "no key" })),
      ),
    );
    await shop.order([0]);
    const relay = shop.relay();
    await expect.poll(() => shop.stored(), patiently).toEqual([0]);
    await shop.untilError(/is set aside/);
    await stop(relay);
    const tables = `"${shop.schema}".varve_${shop.name}`;
    expect(await shop.query(`SELECT FROM ${tables}_failed, ${tables}_sent WHERE failed_at < sent_at`)).toEqual([]);
    expect(await shop.outbox.discard(pool, { topic: keyed })).toBe(100);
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
    const first = shop.relay();
    await shop.untilSent();
    // A relay drops rows when it starts, and then only every few seconds.
    await stop(first);
    shop.relay();
    const kept = () =>
      shop.query(`SELECT partition, key, value FROM "${shop.schema}".varve_${shop.name}_sent ORDER BY 1`);
    await expect.poll(kept, patiently).toEqual([0, 1].map((partition) => ({ partition, key: null, value: null })));
  });

  test("forgets the bare receipts of deleted and recreated partitions", async () => {
    const shop = await openShop(varve, pool, { keepSentMs: 0 });
    const sent = `"${shop.schema}".varve_${shop.name}_sent`;
    const [deleted, recreated] = [`${shop.name}.deleted`, `${shop.name}.recreated`];
    for (const name of [deleted, recreated]) await varve.admin.createTopic({ name, partitions: 2 });
    const records = [0, 1].map((partition) => ({ partition, value: "" }));
    for (const name of [deleted, recreated]) await shop.transaction((db) => shop.outbox.in(db).send(name, records));
    await shop.order([0]);
    const first = shop.relay();
    await shop.untilSent();
    await stop(first);
    await shop.query(`UPDATE ${sent} SET sent_at = now() - interval '2 hours'`);
    for (const name of [deleted, recreated]) await varve.admin.deleteTopic(name);
    await varve.admin.createTopic({ name: recreated, partitions: 1 });
    shop.relay();
    await expect
      .poll(() => shop.query(`SELECT topic, partition FROM ${sent} ORDER BY topic`), patiently)
      .toEqual([{ topic: shop.orders.name, partition: 0 }]);
    expect(shop.errors).toEqual([]);
  });

  test("has released its lease when its client's close resolves", async () => {
    const shop = await openShop(varve, pool);
    const client = await cluster.connect();
    await shop.relay(client).ready();
    const holders = () => shop.query(`SELECT FROM "${shop.schema}".varve_${shop.name}_relay WHERE holder IS NOT NULL`);
    expect(await holders()).toHaveLength(1);
    await client.close();
    expect(await holders()).toHaveLength(0);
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
