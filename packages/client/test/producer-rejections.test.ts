// The errors for records that cannot be written, and the producer's recovery from them.

import { expect, test } from "vitest";
import { ClusterError, DeliveryError } from "../src/index.ts";
import { withBroker } from "./broker-fixture.ts";
import { rejection } from "./driving.ts";
import { failed } from "./fake-partition.ts";

test("an unknown topic is rejected after a short wait", () =>
  withBroker(async ({ run, varve, world }) => {
    const before = world.nowMs;
    const error = await run(rejection(varve.send("nowhere", { value: "x" })));
    expect(error).toBeInstanceOf(DeliveryError);
    expect(error).toBeInstanceOf(ClusterError);
    expect(error).toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
      outcome: "refused",
      topic: "nowhere",
      partition: undefined,
    });
    expect(world.nowMs - before).toBeGreaterThan(3_000);
    expect(world.nowMs - before).toBeLessThan(5_000);
  }));

test("an oversized record is rejected by the client or the leader, and others proceed", () =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("orders");
    cluster.batchBytesMax = 2_000;
    const producer = varve.producer({ batchBytes: 1_024, batchBytesMax: 10_000 });
    const sends = [100, 20_000, 5_000, 200].map((size) => producer.send("orders", { value: "x".repeat(size) }));
    const [small, huge, large, last] = await run(Promise.allSettled(sends));
    expect(small).toMatchObject({ status: "fulfilled", value: { offset: 0 } });
    expect(huge).toMatchObject({ status: "rejected", reason: { code: "MESSAGE_TOO_LARGE" } });
    expect(large).toMatchObject({
      status: "rejected",
      reason: { code: "MESSAGE_TOO_LARGE", outcome: "refused", topic: "orders" },
    });
    expect(last).toMatchObject({ status: "fulfilled", value: { offset: 1 } });
  }));

test.each([
  [20_000, "the producer's batchBytesMax"],
  [5_000, "the topic's max.message.bytes"],
])("the error for a record of %i bytes names %s, before and after the topic is known", (size, limit) =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("orders");
    cluster.batchBytesMax = 2_000;
    const producer = varve.producer({ batchBytes: 1_024, batchBytesMax: 10_000 });
    const send = () => run(rejection(producer.send("orders", { value: "x".repeat(size) })));
    const expected = {
      code: "MESSAGE_TOO_LARGE",
      message: expect.stringContaining(limit),
      help: expect.stringContaining("the limit that the message names"),
    };
    expect(await send()).toMatchObject(expected);
    await run(producer.send("orders", { value: "small" }));
    expect(await send()).toMatchObject(expected);
  }),
);

test.each([
  [{ value: 7 }, "INVALID_RECORD"],
  [{ value: { id: 1 } }, "INVALID_RECORD"],
  [{ value: undefined }, "INVALID_RECORD"],
  [{ key: 7, value: "x" }, "INVALID_RECORD"],
  [{ value: "x", headers: { a: 7 } }, "INVALID_RECORD"],
  [{ value: "x", headers: [[1, "a"]] }, "INVALID_RECORD"],
  [{ value: "x", headers: [{ key: "a", value: "1" }] }, "INVALID_RECORD"],
  [{ value: "x", timestamp: 0.5 }, "INVALID_TIMESTAMP"],
  [{ value: "x", partition: -1 }, "INVALID_REQUEST"],
  [{ value: "x", partition: 0.5 }, "INVALID_REQUEST"],
  [{ value: "x", partition: 1_000_000 }, "UNKNOWN_TOPIC_OR_PARTITION"],
])("the record %o is rejected with %s, and the next good one is stored", (record, code) =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("orders");
    await run(varve.send("orders", { value: "first" }));
    expect(await run(rejection(varve.send("orders", record as { value: string })))).toMatchObject({ code });
    expect(await run(varve.send("orders", { value: "next" }))).toMatchObject({ offset: 1 });
  }),
);

test.each(["", "a/b", "..", "x".repeat(300)])("the topic name %j is rejected", (name) =>
  withBroker(async ({ run, varve }) => {
    expect(await run(rejection(varve.send(name, { value: "x" })))).toMatchObject({ code: "INVALID_TOPIC_EXCEPTION" });
  }),
);

test("records for a topic that was deleted for good are rejected after a short while", () =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("orders");
    await run(varve.send("orders", { value: "x" }));
    cluster.delete("orders");
    expect(await run(rejection(varve.send("orders", { value: "y" })))).toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
      outcome: "refused",
    });
  }));

test("a duplicate whose offset the broker has forgotten succeeds without an offset", () =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("orders");
    cluster.onProduce = () => failed("DUPLICATE_SEQUENCE_NUMBER");
    expect(await run(varve.send("orders", { value: "x" }))).toMatchObject({ partition: 0, offset: undefined });
  }));

test.each(["the producer", "the client"])(
  "when a producer has failed, the close of %s tells of posted records that were lost, once",
  (what) =>
    withBroker(async ({ cluster, run, varve, world }) => {
      cluster.create("orders");
      const producer = varve.producer();
      cluster.onProduce = () => failed("INVALID_PRODUCER_EPOCH");
      producer.post("orders", { value: "x" });
      await world.runFor(1_000);
      expect(() => producer.post("orders", { value: "y" })).toThrowError("the producer has failed");
      const closed = what === "the client" ? varve.close() : producer.close();
      expect(await run(rejection(closed))).toMatchObject({
        code: "INVALID_PRODUCER_EPOCH",
        topic: "orders",
        partition: 0,
      });
      await run(producer.close());
      if (what === "the producer") await run(varve.close());
    }),
);

test("a fenced producer fails permanently", () =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("orders");
    const producer = varve.producer();
    cluster.onProduce = () => failed("INVALID_PRODUCER_EPOCH");
    expect(await run(rejection(producer.send("orders", { value: "x" })))).toMatchObject({
      code: "INVALID_PRODUCER_EPOCH",
    });
    expect(await run(rejection(producer.send("orders", { value: "y" })))).toMatchObject({
      code: "INVALID_PRODUCER_EPOCH",
    });
    await run(producer.close());
  }));
