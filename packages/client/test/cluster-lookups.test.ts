// Bootstrap and metadata lookups with dead addresses, silent, moved or stale brokers, and a
// replaced cluster.

import { expect, test } from "vitest";
import { ClusterError, connect } from "../src/index.ts";
import { type ClusterFixture, onCluster } from "./cluster-fixture.ts";
import { rejection, take } from "./driving.ts";

/** How long `act` takes in simulated time. */
async function lastingMs(fixture: ClusterFixture, act: () => Promise<unknown>): Promise<number> {
  const beforeMs = fixture.world.nowMs;
  await fixture.run(act());
  return fixture.world.nowMs - beforeMs;
}

test("one responsive bootstrap address is enough", () =>
  onCluster(async (fixture) => {
    const { client, run, world } = fixture;
    world.node("empty").boot();
    fixture.hang(1, 60_000);
    // A closed port, a missing host, a stalled broker and a healthy one.
    for (const names of [
      ["empty", "nowhere", "b1", "b2"],
      ["b1", "nowhere", "b3"],
      ["nowhere", "b1", "empty", "b3"],
    ]) {
      const ms = await lastingMs(fixture, async () => (await connect(names, { ports: client.ports })).close());
      expect(ms).toBeLessThan(1_000);
    }
    expect(
      await run(rejection(connect(["empty", "b1"], { ports: client.ports, requestTimeoutMs: 3_000 }))),
    ).toMatchObject({
      retriable: true,
    });
  }));

test("a lookup does not wait for a silent broker, and later lookups try it last", () =>
  onCluster(async (fixture) => {
    const { admin } = fixture.varve;
    fixture.cluster.create("orders");
    const asked = () => fixture.cluster.brokers.find(({ lookUps }) => lookUps > 0)!;
    await fixture.run(admin.describeTopic("orders"));
    fixture.hang(asked().id, 60_000);
    expect(await lastingMs(fixture, () => admin.describeTopic("orders"))).toBeLessThan(300);
    expect(await lastingMs(fixture, () => admin.describeTopic("orders"))).toBeLessThan(10);
    expect(await lastingMs(fixture, () => admin.createTopic({ name: "other" }))).toBeLessThan(10);
    expect(await fixture.run(admin.describeTopic("other"))).toMatchObject({ name: "other" });
  }));

test("a throttling broker is skipped like an unavailable one", () =>
  onCluster(async (fixture) => {
    const { client, cluster } = fixture;
    cluster.broker(1).api.describeCluster = () =>
      Promise.reject(new ClusterError("THROTTLING_QUOTA_EXCEEDED", "too many streams"));
    for (const names of [
      ["b1", "b2"],
      ["b2", "b1"],
    ])
      expect(
        await lastingMs(fixture, async () => (await connect(names, { ports: client.ports })).close()),
      ).toBeLessThan(1_000);
  }));

test("any broker takes administrative calls, and describes the cluster", () =>
  onCluster(async (fixture) => {
    const { client, cluster, run } = fixture;
    for (const { id } of cluster.brokers) {
      const varve = await run(connect(`b${id}`, { ports: client.ports }));
      await run(varve.admin.createTopic({ name: `t${id}`, partitions: 3 }));
      expect(await run(varve.admin.describeCluster())).toMatchObject({
        clusterId: "test",
        brokers: [1, 2, 3].map((other) => ({ id: other, address: `b${other}:7070` })),
      });
      expect(await run(varve.admin.listOffsets(`t${id}`, "latest"))).toHaveLength(3);
      await run(varve.close());
    }
    expect([...cluster.topics.keys()]).toEqual(["t1", "t2", "t3"]);
  }));

test("a broker that comes back at another address is found there", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve } = fixture;
    cluster.create("orders");
    await run(varve.send("orders", { value: "a" }));
    const reading = take(varve.consume("orders", { from: "earliest" }), 2);
    fixture.kill(1);
    await fixture.start(1, "elsewhere");
    expect(await lastingMs(fixture, () => varve.send("orders", { value: "b" }))).toBeLessThan(300);
    expect(await run(reading)).toEqual(["a", "b"]);
  }));

test("the client falls back to the bootstrap addresses when all known brokers are gone", () =>
  onCluster(
    async (fixture) => {
      const { cluster, run, varve, world } = fixture;
      cluster.create("orders", 3);
      for (const partition of [0, 1, 2]) await run(varve.send("orders", { value: "a", partition }));
      for (const id of [1, 2, 3]) fixture.vanish(id);
      const sends = [0, 1, 2].map((partition) => varve.send("orders", { value: "b", partition }));
      await world.runFor(5_000);
      // Broker 3 takes over broker 1's address, and the others move to unknown ones.
      await fixture.start(3, "b1");
      await fixture.start(1, "x1");
      await fixture.start(2, "x2");
      const beforeMs = world.nowMs;
      await run(Promise.all(sends));
      expect(world.nowMs - beforeMs).toBeLessThan(1_500);
      expect([0, 1, 2].map((partition) => cluster.values("orders", partition))).toEqual(new Array(3).fill(["a", "b"]));
    },
    { bootstrap: ["b1"] },
  ));

test("stale metadata about a leader, topic or cluster is ignored", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    const early = cluster.create("early").partitions[0]!;
    await run(varve.send("early", { value: "a" }));
    cluster.broker(3).cutOff();
    fixture.move(early, 2);
    cluster.broker(3).cutOff();
    cluster.create("late");
    await run(varve.send("early", { value: "b" }));
    await run(varve.send("late", { value: "b" }));
    const before = cluster.broker(3).lookUps;
    // An unknown topic makes the client poll every broker in turn.
    const lost = rejection(varve.send("nowhere", { value: "x" }));
    for (let at = 0; at < 30; at += 1) {
      for (const topic of ["early", "late"])
        expect(await lastingMs(fixture, () => varve.send(topic, { value: "c" }))).toBeLessThan(5);
      await world.runFor(100);
    }
    expect(cluster.broker(3).lookUps).toBeGreaterThan(before);
    await run(lost);
  }));

test("a stale broker cannot revert the client to a deleted topic, even if no other responds", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    cluster.create("orders");
    await run(varve.send("orders", { value: "old" }));
    cluster.broker(3).cutOff();
    cluster.delete("orders");
    cluster.create("orders");
    const sent = [await run(varve.send("orders", { value: "a" })), await run(varve.send("orders", { value: "b" }))];
    for (const id of [1, 2]) fixture.node(id).pause(4_000);
    const waiting = [varve.send("orders", { value: "c" })];
    await world.runFor(3_000);
    waiting.push(varve.send("orders", { value: "d" }));
    sent.push(...(await run(Promise.all(waiting))));
    expect(sent.map(({ offset }) => offset)).toEqual([0, 1, 2, 3]);
    expect(cluster.values("orders")).toEqual(["a", "b", "c", "d"]);
  }));

test.each([4_000, 25_000])("a lone broker with an old topic id is not believed for %i ms", (pauseMs) =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    cluster.create("orders");
    cluster.broker(3).cutOff();
    cluster.delete("orders");
    cluster.create("orders");
    fixture.node(3).pause(500);
    await run(varve.send("orders", { value: "a" }));
    await world.runFor(1_000);
    for (const id of [1, 2]) fixture.node(id).pause(pauseMs);
    // Broker 1 reads the request when it resumes, and its response is ignored.
    const turned = rejection(varve.send("orders", { value: "b" }));
    await world.runFor(pauseMs + 1_000);
    cluster.broker(3).catchUp();
    expect(await run(turned)).toBeUndefined();
    expect(await run(varve.send("orders", { value: "c" }))).toMatchObject({ offset: 2 });
    expect(cluster.values("orders")).toEqual(["a", "b", "c"]);
  }),
);

test("the offsets of a recreated topic cover all its partitions, although one broker responds twice", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    cluster.create("orders", 2);
    fixture.node(3).pause(500);
    await run(varve.send("orders", { value: "old", partition: 0 }));
    await world.runFor(1_000);
    cluster.delete("orders");
    cluster.create("orders", 6);
    for (const id of [1, 2]) fixture.node(id).pause(4_000);
    expect(await run(varve.admin.listOffsets("orders", "latest"))).toHaveLength(6);
  }));

test("waiting for a new partition's metadata does not block other partitions", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    cluster.create("orders");
    await run(varve.send("orders", { value: "a" }));
    for (const broker of cluster.brokers) broker.cutOff();
    await run(varve.admin.createPartitions("orders", 2));
    world.after(500, () => {
      for (const broker of cluster.brokers) broker.catchUp();
    });
    const waiting = ["b", "c"].map((value) => varve.send("orders", { value, partition: 1 }));
    expect(await lastingMs(fixture, () => varve.send("orders", { value: "d", partition: 0 }))).toBeLessThan(5);
    expect(await run(Promise.all(waiting))).toMatchObject([{ offset: 0 }, { offset: 1 }]);
    expect(cluster.values("orders", 1)).toEqual(["b", "c"]);
    const missing = rejection(varve.send("orders", { value: "e", partition: 2 }));
    const ms = await lastingMs(fixture, () => missing);
    expect(await missing).toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION", outcome: "refused" });
    expect(ms).toBeGreaterThan(3_000);
    expect(ms).toBeLessThan(5_000);
  }));

test("another cluster is accepted only at a bootstrap address, and only if the original is gone", () =>
  onCluster(
    async (fixture) => {
      const { cluster, run, varve, world } = fixture;
      cluster.create("orders", 3);
      await run(varve.send("orders", { value: "a", partition: 0 }));
      const strangers = [1, 2].map((id) => ({ id, address: "b2:7070", epoch: 99 + id }));
      cluster.broker(2).api.describeCluster = async () => ({
        clusterId: "another",
        controllerId: 2,
        brokers: strangers,
      });
      // Every broker is asked, again and again.
      expect(await run(rejection(varve.send("nowhere", { value: "x" })))).toMatchObject({
        code: "UNKNOWN_TOPIC_OR_PARTITION",
      });
      for (const partition of [0, 2])
        expect(await run(varve.send("orders", { value: "b", partition }))).toMatchObject({ partition });
      expect((await run(varve.admin.describeCluster())).clusterId).toBe("test");
      fixture.kill(1);
      fixture.kill(3);
      await world.runFor(1_000);
      cluster.delete("orders");
      cluster.create("orders", 1);
      cluster.partition("orders").leader = 2;
      expect(await run(varve.send("orders", { value: "new", partition: 0 }))).toMatchObject({ offset: 0 });
    },
    { bootstrap: ["b1", "b2"] },
  ));

test("connections and streams scale with brokers, not partitions", () =>
  onCluster(async (fixture) => {
    const { client, cluster, run, world } = fixture;
    const addresses: string[] = [];
    const streams: string[] = [];
    const network: typeof client.ports.network = {
      ...client.ports.network,
      connect(address, options) {
        addresses.push(`${address} ${options.isData ? "data" : "control"}`);
        const connection = client.ports.network.connect(address, options);
        return {
          address,
          close: () => connection.close(),
          open(method, events) {
            if (/Data\/(Produce|Fetch)/.test(method)) streams.push(`${address} ${method}`);
            return connection.open(method, events);
          },
        };
      },
    };
    cluster.create("orders", 300);
    const varve = await run(connect("b1", { ports: { ...client.ports, network } }));
    const consumer = varve.consume("orders");
    await run(consumer.ready());
    await run(
      Promise.all(Array.from({ length: 300 }, (_, partition) => varve.send("orders", { value: "x", partition }))),
    );
    expect(await run(take(consumer, 300))).toHaveLength(300);
    await world.runFor(100);
    expect([...addresses].sort()).toEqual(
      ["b1:7070", "b2:7070", "b3:7070"].flatMap((address) => [
        `${address} control`,
        `${address} data`,
        `${address} data`,
      ]),
    );
    expect(streams).toHaveLength(6);
    expect(new Set(streams).size).toBe(6);
    await run(varve.close());
  }));
