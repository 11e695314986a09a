// What a relay tells the cluster, and how it keeps time.

import { defineQueue } from "@varve/client";
import { startCluster } from "@varve/testing";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { openShop, patiently, type Shop, timeout } from "../shop.ts";
import { pool, read, varve } from "./services.ts";

const dayMs = 86_400_000;
const refunds = defineQueue("refunds", { jobs: { refund: z.null() } });

describe("a relay", { timeout }, () => {
  test.for([
    { when: "before the relay starts", isRelayFirst: false },
    { when: "while the relay runs", isRelayFirst: true },
  ])("counts a delay that is added $when in a virtual clock's time", async ({ isRelayFirst }) => {
    await using virtual = await startCluster({ brokers: 1, clock: "virtual" });
    const client = await virtual.connect();
    const shop = await virtual.run(openShop(client, pool));
    const refunded = Promise.withResolvers<number>();
    const worker = client.queue(refunds).work({ refund: () => refunded.resolve(virtual.now()) });
    await virtual.run(worker.ready());
    await virtual.pass(4 * dayMs);
    if (isRelayFirst) await virtual.run(shop.relay(client).ready());
    const options = { delayMs: 3 * dayMs, expiresInMs: 4 * dayMs };
    await shop.transaction((db) => shop.outbox.in(db).add(refunds, "refund", null, options));
    const addedMs = virtual.now();
    if (!isRelayFirst) shop.relay(client);

    // The relay runs in real time, of which each millisecond can be minutes in the test.
    expect(((await virtual.run(refunded.promise)) - addedMs) / dayMs).toSatisfy(
      (days: number) => days > 2.99 && (!isRelayFirst || days < 3.01),
    );
  });

  test("keeps the absolute time of a job that 0.5.0 has stored", async () => {
    const shop = await openShop(varve, pool);
    const deliverAt = Date.now() + dayMs;
    await shop.query(
      `INSERT INTO "${shop.schema}".varve_${shop.name}_outbox (topic, value, attributes) VALUES ($1, 'null', $2)`,
      shop.orders.name,
      JSON.stringify({ headers: [], jobOptions: { deliverAt } }),
    );
    shop.relay();
    await expect.poll(() => read(shop.orders.name), patiently).toHaveLength(1);
    const [record] = await read(shop.orders.name);
    expect(record!.headers.map(({ key }) => record!.header(key))).toContain(String(deliverAt));
  });

  test("reports a missing topic, rows that are set aside, a stop and missing tables until each is corrected", async () => {
    const [waiting, rejected, stopped, dropped] = [
      await openShop(varve, pool),
      await openShop(varve, pool),
      await openShop(varve, pool),
      await openShop(varve, pool),
    ];
    const tableOf = (shop: Shop, part: string) => `"${shop.schema}".varve_${shop.name}_${part}`;
    const late = `${waiting.name}.late`;
    await waiting.transaction((db) => waiting.outbox.in(db).send(late, [{ value: "a" }, { value: "b" }]));
    await waiting.query(`UPDATE ${tableOf(waiting, "outbox")} SET created_at = now() - interval '10 minutes'`);
    await rejected.transaction((db) => rejected.outbox.in(db).send(rejected.orders.name, { value: "", partition: 9 }));
    await stopped.query(`UPDATE ${tableOf(stopped, "relay")} SET orphans = 3`);
    await dropped.query(`ALTER TABLE ${tableOf(dropped, "relay")} RENAME TO away`);
    for (const shop of [waiting, rejected, stopped, dropped]) shop.relay();

    const reports = async () =>
      (await varve.admin.describeHealth()).findings
        .filter(({ kind }) => kind === "relay-waiting")
        .map(({ what, clientError }) => `${what}: ${clientError}`);
    await expect
      .poll(reports, patiently)
      .toEqual(
        expect.arrayContaining(
          [
            `${waiting.name} has waited for 1\\d min, with a backlog of 2: the rows for ${late} are waiting`,
            `${rejected.name} has waited .*: 1 row is set aside`,
            `${stopped.name} has waited .*: stopped: 3 rows were sent`,
            `${dropped.name} has waited .*run outbox.sql in a migration`,
          ].map((pattern) => expect.stringMatching(pattern)),
        ),
      );

    await varve.admin.createTopic({ name: late });
    await rejected.outbox.discard(pool, "all");
    await stopped.outbox.resume(pool);
    await dropped.query(`ALTER TABLE "${dropped.schema}".away RENAME TO varve_${dropped.name}_relay`);
    await expect.poll(reports, patiently).toEqual([]);
  });
});
