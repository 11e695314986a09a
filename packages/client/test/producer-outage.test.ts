// In an outage longer than the delivery timeout, each record gets its own timeout and the producer
// recovers.

import { expect, test } from "vitest";
import { withBroker } from "./broker-fixture.ts";
import { never, rejection } from "./driving.ts";

test("a record sent late in an outage gets at least 90% of its delivery timeout", () =>
  withBroker(async ({ cluster, run, varve, world }) => {
    cluster.create("orders");
    cluster.onProduce = () => never;
    const producer = varve.producer({ deliveryTimeoutMs: 1_000 });
    const failuresMs: Promise<number>[] = [];
    for (let at = 0; at < 40; at += 1) {
      const sinceMs = world.nowMs;
      failuresMs.push(rejection(producer.send("orders", { value: "x" })).then(() => world.nowMs - sinceMs));
      await world.runFor(30);
    }
    expect(Math.min(...(await run(Promise.all(failuresMs))))).toBeGreaterThanOrEqual(900);
  }));

test.each(["none", "gzip"] as const)(
  "a trickle in an outage holds little of the buffer, and is stored afterwards (%s)",
  (compression) =>
    withBroker(async ({ broker, cluster, run, serveAgain, varve, world }) => {
      cluster.create("orders");
      const producer = varve.producer({ compression });
      await run(producer.send("orders", { value: "warm" }));
      broker.restart("process");
      const values = Array.from({ length: 6 }, (_, at) => `v${at}`.padEnd(200));
      for (const value of values) {
        producer.post("orders", { value });
        await world.runFor(15_000);
      }
      expect(producer.bufferedBytes).toBeLessThan(2_000);
      await serveAgain();
      await run(producer.flush());
      expect(cluster.values("orders")).toEqual(["warm", ...values]);
    }),
);
