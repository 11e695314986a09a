// The admin client: topics, configs, offsets, record deletion and failed changes.

import { expect, test } from "vitest";
import { ChangeError, ClusterError } from "../src/index.ts";
import { withBroker } from "./broker-fixture.ts";
import { rejection, texts, write } from "./driving.ts";

test("topics are created, described, listed and deleted", () =>
  withBroker(async ({ run, varve: { admin } }) => {
    const made = await run(
      admin.createTopic({ name: "orders", partitions: 3, config: { "retention.ms": 1_000, durability: "fsync" } }),
    );
    expect(made).toMatchObject({ name: "orders", partitionCount: 3 });
    expect((await run(admin.describeTopic("orders"))).partitions.length).toBe(3);
    for (const name of ["a", "b", "c", "d"]) await run(admin.createTopic({ name }));
    expect((await run(admin.listTopics())).map(({ name }) => name)).toEqual(["a", "b", "c", "d", "orders"]);
    expect(await run(admin.deleteTopic("orders"))).toMatchObject({ name: "orders", topicId: made.topicId });
    expect(await run(rejection(admin.describeTopic("orders")))).toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
  }));

test("a multi-topic call returns an outcome per topic", () =>
  withBroker(async ({ cluster, run, varve: { admin } }) => {
    cluster.create("a");
    const created = await run(admin.createTopics([{ name: "a" }, { name: "b" }]));
    expect(created.map(({ kind }) => kind)).toEqual(["failed", "ok"]);
    expect(created[0]).toMatchObject({ failure: { code: "TOPIC_ALREADY_EXISTS" } });
    expect((await run(admin.describeTopics(["a", "nowhere"]))).map(({ kind }) => kind)).toEqual(["ok", "failed"]);
    expect((await run(admin.deleteTopics(["nowhere", "a"]))).map(({ kind }) => kind)).toEqual(["failed", "ok"]);
    expect(await run(rejection(admin.createTopic({ name: "b" })))).toMatchObject({
      code: "TOPIC_ALREADY_EXISTS",
      retriable: false,
    });
  }));

test("validateOnly changes nothing", () =>
  withBroker(async ({ cluster, run, varve: { admin } }) => {
    await run(admin.createTopic({ name: "orders" }, { validateOnly: true }));
    expect(cluster.topics.size).toBe(0);
  }));

test("configs are read and altered, and a rejection explains itself", () =>
  withBroker(async ({ cluster, run, varve: { admin } }) => {
    cluster.create("orders");
    expect(await run(admin.describeConfigs("orders"))).toMatchObject([{ key: "retention.ms", value: "orders" }]);
    await run(admin.alterConfigs("orders", { set: { "retention.ms": 5 }, unset: ["segment.bytes"] }));
    const error = await run(rejection(admin.alterConfigs("orders", { set: { nonsense: true } })));
    expect(error).toMatchObject({ code: "INVALID_CONFIG", message: expect.stringContaining("nonsense is no key") });
    expect(error).toMatchObject({ help: expect.stringContaining("unknown key") });
  }));

test("offsets are listed by position or timestamp, for all or some partitions", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders", 2);
    await write(made, 6, 3);
    const { admin } = varve;
    const offsets = async (...args: Parameters<typeof admin.listOffsets>) =>
      (await run(admin.listOffsets(...args))).map(({ offset }) => offset);
    expect(await offsets("orders", "earliest")).toEqual([0, 0]);
    expect(await offsets("orders", "latest")).toEqual([6, 0]);
    expect(await offsets("orders", { timestamp: 35 }, { partitions: [0] })).toEqual([4]);
    expect(await offsets("orders", { timestamp: 1_000 })).toEqual([undefined, undefined]);
    expect(await run(rejection(admin.listOffsets("orders", "latest", { partitions: [9] })))).toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
    });
    expect(await run(rejection(admin.listOffsets("nowhere", "latest")))).toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
    });
  }));

test("a new partition is found even if the first metadata refresh fails", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    const { partitions } = cluster.create("orders");
    await write(made, 1);
    partitions.push(...cluster.create("template").partitions);
    const { describeTopics } = cluster.api;
    let failures = 0;
    cluster.api.describeTopics = async (...args) => {
      failures += 1;
      if (failures <= 2) throw new ClusterError("NETWORK_EXCEPTION", "the connection is lost");
      return describeTopics(...args);
    };
    expect(await run(varve.admin.listOffsets("orders", "latest", { partitions: [1] }))).toMatchObject([{ offset: 0 }]);
    expect(failures).toBeGreaterThan(2);
  }));

test("records are deleted up to an offset or the high watermark", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders");
    await write(made, 6, 3);
    expect(await run(varve.admin.deleteRecords("orders", [{ partition: 0, before: 4 as never }]))).toEqual([4]);
    expect(await run(texts(varve.consume("orders", { from: "earliest", until: "end" })))).toEqual(["v4", "v5"]);
    expect(await run(varve.admin.deleteRecords("orders", [{ partition: 0 }]))).toEqual([6]);
  }));

test("a delayed attempt to delete all records spares newer ones", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders");
    await write(made, 2);
    const { deleteRecords } = cluster.api;
    let late: (() => Promise<unknown>) | undefined;
    cluster.api.deleteRecords = async (entries, signal) => {
      if (late !== undefined) return deleteRecords(entries, signal);
      late = () => deleteRecords(entries, signal);
      throw new ClusterError("NETWORK_EXCEPTION", "the connection is lost");
    };
    expect(await run(varve.admin.deleteRecords("orders", [{ partition: 0 }]))).toEqual([2]);
    await write(made, 2, 1, "orders", 2);
    await run(late!());
    expect(await run(texts(varve.consume("orders", { from: "earliest", until: "end" })))).toEqual(["v2", "v3"]);
  }));

test("lookups and changes wait for a live broker", () =>
  withBroker(async ({ broker, cluster, run, serveAgain, varve: { admin }, world }) => {
    cluster.create("orders");
    broker.kill("process");
    const looking = admin.describeTopic("orders");
    const changing = admin.createTopic({ name: "other" });
    await world.runFor(1_000);
    broker.boot();
    await serveAgain();
    expect(await run(looking)).toMatchObject({ name: "orders" });
    expect(await run(changing)).toMatchObject({ name: "other" });
  }));

test("a change is made once, and its error says whether it can have taken effect", () =>
  withBroker(
    async ({ broker, cluster, run, serveAgain, varve: { admin } }) => {
      let made = 0;
      cluster.api.createTopics = () => {
        made += 1;
        broker.kill("process");
        return new Promise(() => {});
      };
      const unanswered = await run(rejection(admin.createTopic({ name: "orders" })));
      expect(unanswered).toBeInstanceOf(ChangeError);
      expect(unanswered).toMatchObject({ code: "NETWORK_EXCEPTION", outcome: "unknown" });
      // No broker is up to receive the change.
      expect(await run(rejection(admin.createTopic({ name: "orders" })))).toMatchObject({
        code: "NETWORK_EXCEPTION",
        outcome: "refused",
      });
      broker.boot();
      await serveAgain();
      expect(made).toBe(1);
      expect(await run(rejection(admin.alterConfigs("orders", { set: { nonsense: true } })))).toMatchObject({
        outcome: "refused",
      });
    },
    { connect: { requestTimeoutMs: 2_000 } },
  ));

test("closing the client fails a sent change as unknown and an unsent one as refused", () =>
  withBroker(async ({ cluster, run, varve, world }) => {
    const { createTopics } = cluster.api;
    cluster.api.createTopics = async (...args) => {
      const outcomes = await createTopics(...args);
      await cluster.sleep(1_000);
      return outcomes;
    };
    const sent = rejection(varve.admin.createTopic({ name: "orders" }));
    await world.runFor(200);
    const unsent = rejection(varve.admin.createTopic({ name: "other" }));
    void varve.close();
    expect(await run(sent)).toMatchObject({ code: "INVALID_REQUEST", outcome: "unknown" });
    expect(await run(unsent)).toMatchObject({ code: "INVALID_REQUEST", outcome: "refused" });
    await world.runFor(1_000);
    expect([...cluster.topics.keys()]).toEqual(["orders"]);
  }));

test("removing a broker twice reports that it is not registered", () =>
  withBroker(async ({ cluster, run, varve: { admin } }) => {
    const registered = new Set([1, 4]);
    cluster.api.removeBroker = async (brokerId) => {
      if (!registered.delete(brokerId))
        throw new ClusterError("BROKER_ID_NOT_REGISTERED", `no broker ${brokerId} is registered`);
    };
    await run(admin.removeBroker(4));
    expect([...registered]).toEqual([1]);
    expect(await run(rejection(admin.removeBroker(4)))).toMatchObject({
      code: "BROKER_ID_NOT_REGISTERED",
      outcome: "refused",
    });
  }));

test("the cluster is described", () =>
  withBroker(async ({ run, varve: { admin } }) => {
    expect(await run(admin.describeCluster())).toMatchObject({
      clusterId: "test",
      brokers: [{ id: 1, address: "broker:7070" }],
    });
  }));

test("an aborted call rejects at once with the signal's reason", () =>
  withBroker(async ({ cluster, run, varve: { admin }, world }) => {
    cluster.create("orders");
    const controller = new AbortController();
    cluster.api.describeTopics = () => new Promise(() => {});
    const { signal } = controller;
    const pending = [
      admin.describeTopics(["orders"], { signal }),
      admin.listOffsets("orders", "latest", { signal }),
    ].map(rejection);
    await world.runFor(500);
    const before = world.nowMs;
    controller.abort(new Error("enough"));
    for (const one of pending) expect(await run(one)).toMatchObject({ message: "enough" });
    expect(world.nowMs - before).toBeLessThan(1);
  }));

test.each([
  { before: undefined },
  { before: null as never },
  { before: NaN },
  { before: 1.5 },
  { offset: 9 },
  { upTo: 1 },
])("deleting records with %o deletes none", (entry) =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders");
    await write(made, 2);
    await expect(run(varve.admin.deleteRecords("orders", [{ partition: 0, ...entry }]))).rejects.toMatchObject({
      code: "INVALID_CONFIG",
    });
    expect(await run(texts(varve.consume("orders", { from: "earliest", until: "end" })))).toEqual(["v0", "v1"]);
  }),
);
