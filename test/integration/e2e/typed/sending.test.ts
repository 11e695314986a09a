// Sends to typed topics: nothing invalid leaves, and async validators keep the order.

import { AsyncLocalStorage } from "node:async_hooks";
import { type DeliveryError, InvalidValueError, topic } from "@varve/client";
import { expect, test } from "vitest";
import { z } from "zod";
import { slowNumbers, withTopics } from "./fixture.ts";

const counts = topic("counts", z.number().min(0));

test("a list with an invalid value sends none of its records", () =>
  withTopics([counts], async ({ varve, texts, cluster }) => {
    const slow = topic(
      "counts",
      slowNumbers(() => cluster.pass(1)),
    );
    for (const typed of [counts, slow])
      await expect(varve.send(typed, [{ value: 1 }, { value: -1 }])).rejects.toMatchObject({
        index: 1,
        topic: "counts",
      });
    await expect(varve.send(counts, 3 as never)).rejects.toThrow("the record is 3; wrap the value");
    expect(await varve.send(counts, [{ value: 2 }, { value: 3 }])).toMatchObject([{ offset: 0 }, { offset: 1 }]);
    expect(await texts(counts)).toEqual(["2", "3"]);
  }));

test("sends keep their order when validators finish in reverse, also those by name", () =>
  withTopics([counts], async ({ varve, texts, cluster }) => {
    const slow = topic(
      "counts",
      slowNumbers((value) => cluster.pass(100 - value)),
    );
    const reused = Uint8Array.of(0x33);
    const sent = Promise.allSettled([
      varve.send(slow, { value: 1 }),
      varve.send(slow, { value: -1 }),
      varve.send(counts, { value: 2 }),
      varve.send("counts", { value: reused }),
      varve.send(slow, [{ value: 4 }, { value: 50 }]),
    ]);
    reused.fill(0);
    expect((await sent).map(({ status }) => status[0]).join("")).toBe("frfff");
    expect(await texts(counts)).toEqual(["1", "2", "3", "4", "50"]);
  }));

test("a send that waits for its turn keeps its caller's async context", () =>
  withTopics([counts], async ({ varve, cluster }) => {
    const slow = topic(
      "counts",
      slowNumbers((value) => cluster.pass(100 - value)),
    );
    const storage = new AsyncLocalStorage<number>();
    const contexts: unknown[] = [];
    // The client reads the options when it passes the record on.
    const options = {
      get acks() {
        contexts.push(storage.getStore());
        return "all" as const;
      },
    };
    await Promise.all([1, 2, 3].map((value) => storage.run(value, () => varve.send(slow, { value }, options))));
    expect([...new Set(contexts)]).toEqual([1, 2, 3]);
  }));

test("closing a producer or client waits for sends that are being validated", () =>
  withTopics([counts], async ({ cluster, texts }) => {
    const slow = topic(
      "counts",
      slowNumbers((value) => cluster.pass(100 - value)),
    );
    const other = await cluster.connect();
    const producer = other.producer();
    producer.post(slow, { value: 1 });
    void producer.send(slow, { value: 2 });
    const closed = producer.close();
    expect(() => producer.post(slow, { value: 9 })).toThrow("the producer is closed");
    await closed;
    void other.send(slow, { value: 3 });
    await other.close();
    expect(await texts(counts)).toEqual(["1", "2", "3"]);
  }));

test("post throws for an invalid value, or reports it like a failed delivery if it learns later", () =>
  withTopics([counts], async ({ varve, cluster, texts }) => {
    const slow = topic(
      "counts",
      slowNumbers(() => cluster.pass(5)),
    );
    const producer = varve.producer();
    expect(() => producer.post(counts, { value: -1 })).toThrow(InvalidValueError);
    const errors: (DeliveryError | undefined)[] = [];
    producer.post(slow, { value: -1 }, (error) => errors.push(error));
    producer.post(slow, { value: 1 }, (error) => errors.push(error));
    await producer.flush();
    expect(errors).toMatchObject([{ outcome: "refused", cause: expect.any(InvalidValueError) }, undefined]);
    producer.post(slow, { value: -2 });
    await expect(producer.flush()).rejects.toThrow("negative");
    expect(await texts(counts)).toEqual(["1"]);
  }));

test.each(["send", "post"] as const)("with stopOnError, an invalid value given to %s stops its topic", (call) =>
  withTopics([counts], async ({ varve, cluster, texts }) => {
    for (const typed of [
      counts,
      topic(
        "counts",
        slowNumbers(() => cluster.pass(5)),
      ),
    ]) {
      const producer = varve.producer({ stopOnError: true });
      await producer.send(typed, { value: 1 });
      const invalid = (async () =>
        call === "send" ? producer.send(typed, { value: -1 }) : producer.post(typed, { value: -1 }, () => {}))().catch(
        () => {},
      );
      await expect(producer.send(typed, { value: 2 })).rejects.toMatchObject({ skipped: true });
      await invalid;
    }
    expect(await texts(counts)).toEqual(["1", "1"]);
  }),
);

test("post applies backpressure while values are being validated", () =>
  withTopics([counts], async ({ varve, cluster, stored }) => {
    const gate = cluster.pass(50);
    const slow = topic(
      "counts",
      slowNumbers(() => gate),
    );
    const producer = varve.producer();
    let posted = 1;
    while (producer.post(slow, { value: posted })) posted += 1;
    expect(posted).toBe(3_856);
    await producer.ready();
    producer.post(slow, { value: 0 });
    await producer.close();
    expect(await stored(counts)).toHaveLength(3_857);
  }));

test("a validator that hangs holds up only its topic, until the timeout or the signal", () =>
  withTopics([counts, "other"], async ({ varve, texts }) => {
    const stuck = topic(
      "counts",
      slowNumbers(() => new Promise(() => {})),
    );
    const producer = varve.producer({ deliveryTimeoutMs: 2_000, waitingSendsMax: 3 });
    const controller = new AbortController();
    const aborted = producer.send(stuck, { value: 1 }, { signal: controller.signal });
    const late = producer.send(stuck, { value: 2 }).catch((error: Error) => error.message);
    const behind = producer.send(counts, { value: 3 });
    await expect(producer.send(stuck, { value: 4 })).rejects.toMatchObject({ code: "THROTTLING_QUOTA_EXCEEDED" });
    await producer.send("other", { value: "free" });
    controller.abort(new Error("given up"));
    await expect(aborted).rejects.toThrow("given up");
    expect(await late).toContain("the schema or codec did not finish within 2000 ms");
    await behind;
    expect(await texts(counts)).toEqual(["3"]);
  }));

test("a transaction commits sends that it did not await, and an invalid one aborts it", () =>
  withTopics([counts], async ({ varve, cluster, texts }) => {
    const slow = topic(
      "counts",
      slowNumbers((value) => cluster.pass(100 - value)),
    );
    for (const typed of [counts, slow]) {
      const aborted = varve.transaction((tx) => {
        void tx.send(typed, { value: 9 });
        void tx.send(typed, { value: -1 });
      });
      await expect(aborted).rejects.toThrow(InvalidValueError);
    }
    await expect(varve.transaction((tx) => tx.post(slow, { value: -1 }))).rejects.toThrow(InvalidValueError);
    await varve.transaction((tx) => {
      void tx.send(slow, { value: 1 });
      tx.post(slow, { value: 2 });
      tx.post("counts", { value: "3" });
    });
    expect(await texts(counts)).toEqual(["1", "2", "3"]);
  }));

test("admin calls take a typed topic for its name", () =>
  withTopics([], async ({ varve: { admin } }) => {
    await admin.createTopic(counts);
    await admin.createTopic({ name: counts, ifNotExists: true });
    await admin.createPartitions(counts, 7);
    await admin.alterConfigs(counts, { set: { "retention.ms": 5_000_000 } });
    expect((await admin.describeTopic(counts)).partitions).toHaveLength(7);
    expect(await admin.describeConfigs(counts)).toContainEqual(expect.objectContaining({ value: "5000000" }));
    expect(await admin.listOffsets(counts, "latest")).toHaveLength(7);
    expect(await admin.deleteRecords(counts, [{ partition: 0 }])).toEqual([0]);
    expect((await admin.groups.seek("g", "earliest", { topics: [counts] })).partitions).toHaveLength(7);
    expect(await admin.groups.offsets("g", { topics: [counts] })).toHaveLength(7);
    await admin.queues.create("q", { topics: counts });
    expect((await admin.queues.describe("q")).partitions).toHaveLength(7);
    await admin.groups.deleteOffsets("g", [counts]);
    expect(await admin.deleteTopic(counts)).toMatchObject({ name: "counts" });
  }));
