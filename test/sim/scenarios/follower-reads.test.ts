// Consumers that read from the follower in their rack, while that follower or the leader fails.

import { connect } from "@varve/client";
import { errorName, partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import { noFaults } from "@varve/sim";
import { schemas } from "@varve/transport-kafka";
import { expect, test } from "vitest";
import { connectWire } from "../../support/clients/wire-client.ts";
import { bootstrapOf, planServers } from "../server-plans.ts";
import { inPlannedCluster, settings } from "./small-world.ts";
import { numbered, sendAll, start, stop } from "./steps.ts";

const shape = [["controller"], ["broker"], ["broker"], ["broker"]];

/** Topic t has one partition on all three brokers. Each broker is in a rack of its own name. */
function inRacks(scenario, config = {}) {
  const plans = planServers(shape, "dmFydmUtc21hbGwtd29ybA", (name, at) => ({
    ...settings,
    "broker.rack": name,
    "kafka.listener": at === 0 ? [] : [`${name}:9092`],
    "transaction.state.log.num.partitions": 1,
    ...config,
  }));
  return inPlannedCluster(1, plans, noFaults, async (cluster) => {
    const { world, varve, servers } = cluster;
    const { topicId } = await world.run(varve.admin.createTopic({ name: "t", replicationFactor: 3 }));
    await sendAll(cluster, "t", ["first"]);
    const [{ replicas }] = (await world.run(varve.admin.describeTopic("t"))).partitions;
    const [leader, other, follower] = replicas.map((id) => servers.find(({ nodeId }) => nodeId === id));
    const ports = world.node("reader").boot();
    const consume = async (options = {}, rack = follower.name) => {
      const reader = await world.run(connect(bootstrapOf(plans), { ports, rack, onWarning: () => {} }));
      const values = [];
      void (async () => {
        for await (const record of reader.consume("t", { from: "earliest", ...options })) values.push(record.text());
      })();
      await world.runUntil(() => values.length > 0, 5_000);
      return values;
    };
    const kafkaFetch = async (server, fetchOffset, rackId = follower.name) => {
      using wire = await world.run(connectWire(ports.tcp, `${server.name}:9092`));
      const topics = [{ topicId, partitions: [{ fetchOffset, partitionMaxBytes: 1_000 }] }];
      const { responses } = await world.run(wire.call(schemas.Fetch, 17, { rackId, topics }), 30_000);
      const { errorCode, preferredReadReplica, records } = responses[0].partitions[0];
      if (errorCode !== 0) return errorName(errorCode);
      return preferredReadReplica >= 0
        ? `redirect to ${preferredReadReplica}`
        : records?.[0]?.length
          ? "records"
          : "empty";
    };
    /** Like kafkajs, this client changes broker only on a redirect. */
    const consumeOld = async () => {
      await world.run(varve.admin.settings.alter({ set: { "follower.reads.old.clients.enable": true } }));
      await world.runFor(100);
      const wires = new Map();
      for (const { nodeId, name } of [leader, other, follower])
        wires.set(nodeId, await world.run(connectWire(ports.tcp, `${name}:9092`)));
      const reader = { nodeId: leader.nodeId, offset: 0, fetches: 0 };
      const poll = async () => {
        const topics = [{ topic: "t", partitions: [{ fetchOffset: reader.offset, partitionMaxBytes: 1_000 }] }];
        const request = { rackId: follower.name, maxWaitMs: 500, minBytes: 1, topics };
        const { responses } = await wires.get(reader.nodeId).call(schemas.Fetch, 11, request);
        const { preferredReadReplica, records, highWatermark } = responses[0].partitions[0];
        reader.fetches++;
        if (preferredReadReplica >= 0) reader.nodeId = preferredReadReplica;
        if (records?.[0]?.length) reader.offset = highWatermark;
        await sleep(ports.clock, 200);
      };
      // Ends when a connection closes.
      void (async () => {
        for (;;) await poll();
      })().catch(() => {});
      await world.runUntil(() => reader.offset === 1, 5_000);
      expect(reader.nodeId).toBe(follower.nodeId);
      return reader;
    };
    await scenario({ ...cluster, topicId, leader, other, follower, consume, consumeOld, kafkaFetch });
    expect(cluster.serverErrors).toEqual([]);
  });
}

const servedBy = (server) => server.ports.metrics.value("varve_fetched_bytes_total");

test.each([{}, { group: "g" }])("the follower serves a consumer with %o as soon as a record commits", (options) =>
  inRacks(async (cluster) => {
    const { world, leader, follower } = cluster;
    const values = await cluster.consume({ ...options, maxWaitMs: 30_000 });
    for (const value of numbered("v", 5)) {
      await sendAll(cluster, "t", [value]);
      await world.runUntil(() => values.at(-1) === value, 10);
    }
    expect(servedBy(leader)).toBe(0);
    expect(follower.ports.metrics.value("varve_follower_fetched_bytes_total")).toBeGreaterThan(0);
  }),
);

test("the leader serves its own rack and an unknown one", () =>
  inRacks(async ({ consume, leader, other, follower }) => {
    for (const rack of [leader.name, "elsewhere", ""]) expect(await consume({}, rack)).toEqual(["first"]);
    expect([servedBy(other), servedBy(follower)]).toEqual([0, 0]);
  }));

test("a follower withholds uncommitted records", () =>
  inRacks(async ({ world, varve, consume, other, kafkaFetch, follower }) => {
    const values = await consume({ isolation: "read-uncommitted" });
    other.node.pause(400);
    const sent = varve.send("t", { value: "second" });
    await world.runFor(200);
    expect(values).toEqual(["first"]);
    expect([await kafkaFetch(follower, 1), await kafkaFetch(follower, 2)]).toEqual(["empty", "empty"]);
    await world.run(sent);
    await world.runUntil(() => values.length === 2, 10);
  }));

test("by default the leader serves an old Kafka client, which could not leave a killed follower", () =>
  inRacks(async ({ world, ports, leader, follower }) => {
    using wire = await world.run(connectWire(ports.tcp, `${leader.name}:9092`));
    const topics = [{ topic: "t", partitions: [{ fetchOffset: 0, partitionMaxBytes: 1_000 }] }];
    const { responses } = await world.run(wire.call(schemas.Fetch, 11, { rackId: follower.name, topics }));
    expect(responses[0].partitions[0]).toMatchObject({ errorCode: 0, preferredReadReplica: -1 });
    expect(responses[0].partitions[0].records[0].length).toBeGreaterThan(0);
  }));

test("a follower withholds open transactions and reports aborted ones", () =>
  inRacks(async (cluster) => {
    const { world, varve, consume, leader } = cluster;
    const values = await consume();
    const outcome = Promise.withResolvers();
    const aborted = varve.transaction((tx) => tx.send("t", { value: "aborted" }).then(() => outcome.promise));
    await world.runFor(3_000);
    await sendAll(cluster, "t", ["behind"]);
    await world.runFor(1_000);
    expect(values).toEqual(["first"]);
    outcome.reject(new Error("undo"));
    await expect(world.run(aborted)).rejects.toThrow("undo");
    await world.run(varve.transaction((tx) => tx.send("t", { value: "committed" })));
    await world.runFor(1_000);
    expect(values).toEqual(["first", "behind", "committed"]);
    expect(servedBy(leader)).toBe(0);
  }));

test("only the leader tells a Kafka client that an offset is out of range", () =>
  inRacks(async (cluster) => {
    const { world, varve, leader, other, follower, kafkaFetch } = cluster;
    await sendAll(cluster, "t", ["second"]);
    await world.run(varve.admin.deleteRecords("t", [{ partition: 0, before: 1 }]));
    const outcomes = async (server) => [
      await kafkaFetch(server, 0),
      await kafkaFetch(server, 1),
      await kafkaFetch(server, 3),
    ];
    expect(await outcomes(leader)).toEqual([
      "OFFSET_OUT_OF_RANGE",
      `redirect to ${follower.nodeId}`,
      "OFFSET_OUT_OF_RANGE",
    ]);
    expect(await outcomes(follower)).toEqual(["NOT_LEADER_OR_FOLLOWER", "records", "NOT_LEADER_OR_FOLLOWER"]);
    expect(await kafkaFetch(follower, 1, "")).toBe("NOT_LEADER_OR_FOLLOWER");
    expect(await kafkaFetch(other, 1)).toBe("NOT_LEADER_OR_FOLLOWER");
  }));

async function corruptFollower(cluster) {
  const { topicId, follower } = cluster;
  await sendAll(cluster, "t", ["x".repeat(10_000)]);
  await sendAll(cluster, "t", ["last"]);
  // A restart empties the tail cache.
  await stop(cluster, follower);
  follower.node.disk.flipBit(`${partitionKey({ topicId, partition: 0 })}/${"0".repeat(20)}.log`, 8 * 1_000);
  await start(cluster, follower);
  await cluster.awaitHealthy();
}

test("a follower's corrupt batch is read from the leader", () =>
  inRacks(
    async (cluster) => {
      const { leader, follower } = cluster;
      await corruptFollower(cluster);
      const values = await cluster.consume({ onDamaged: "skip", partitionMaxBytes: 1 });
      await cluster.world.runFor(1_000);
      expect(values).toEqual(["first", "x".repeat(10_000), "last"]);
      expect(servedBy(follower)).toBeGreaterThan(0);
      expect(servedBy(leader)).toBeGreaterThan(10_000);
    },
    { "scrub.bytes.per.second": 0 },
  ));

test("an old Kafka client is sent to the leader for a follower's corrupt batch", () =>
  inRacks(
    async (cluster) => {
      const { leader, follower } = cluster;
      await corruptFollower(cluster);
      using wire = await cluster.world.run(
        connectWire(cluster.world.node("reader").ports.tcp, `${follower.name}:9092`),
      );
      const topics = [{ topic: "t", partitions: [{ fetchOffset: 1, partitionMaxBytes: 1 }] }];
      for (const preferredReadReplica of [-1, leader.nodeId]) {
        const { responses } = await cluster.world.run(wire.call(schemas.Fetch, 11, { rackId: follower.name, topics }));
        expect(responses[0].partitions).toMatchObject([{ preferredReadReplica }]);
      }
    },
    { "scrub.bytes.per.second": 0 },
  ));

test("a follower never serves the records that it truncates after an unclean election", () =>
  inRacks(async (cluster) => {
    const { world, varve, leader, other, follower } = cluster;
    await world.run(varve.admin.alterConfigs("t", { set: { "unclean.leader.election.enable": true } }));
    await world.runFor(1_000);
    await stop(cluster, other);
    await sendAll(cluster, "t", ["lost"]);
    await world.runFor(6_000);
    for (const server of [follower, leader]) await stop(cluster, server);
    await start(cluster, other);
    await world.runUntil(() => cluster.observer.topic("t").partitions.get(0).leader === other.nodeId, 30_000);
    // It cannot learn of the divergence yet, and its checkpoint says that the record is committed.
    world.network.cut(follower.name, other.name);
    await start(cluster, follower);
    expect(await cluster.kafkaFetch(follower, 1)).toBe("NOT_LEADER_OR_FOLLOWER");
    const values = await cluster.consume();
    world.network.healAll();
    // The first producer would report the gap in its sequence.
    await world.run(varve.producer().send("t", { value: "kept" }));
    await world.runFor(1_000);
    expect(values).toEqual(["first", "kept"]);
    expect(servedBy(follower)).toBeGreaterThan(0);
  }));

const moveAway = ({ world, varve, leader, other }) =>
  world.run(varve.admin.reassignPartitions([{ topic: "t", partition: 0, replicas: [leader.nodeId, other.nodeId] }]));
const setFollowerReads = ({ world, varve }, value) =>
  world.run(varve.admin.settings.alter({ set: { "follower.reads.enable": value } }));
const cutFromPeers = ({ world, servers, follower }) =>
  world.network.partition(
    [follower.name],
    servers.filter((server) => server !== follower).map(({ name }) => name),
  );

test.each([
  ["is killed", ({ follower }) => follower.kill("process", 20_000)],
  ["stops", (cluster) => stop(cluster, cluster.follower)],
  ["hangs", ({ follower }) => follower.node.pause(20_000)],
  ["is cut off from the consumer", ({ world, follower }) => world.network.cut("reader", follower.name)],
  ["is cut off from the leader", ({ world, leader, follower }) => world.network.cut(leader.name, follower.name)],
  ["is cut off from all nodes", cutFromPeers],
  ["is moved away", moveAway],
])("a consumer returns to the leader if its follower %s", (_, fail) =>
  inRacks(async (cluster) => {
    const values = await cluster.consume();
    await fail(cluster);
    const later = numbered("v", 20);
    await sendAll(cluster, "t", later);
    await cluster.world.runUntil(() => values.length > later.length, 7_000);
    expect(values).toEqual(["first", ...later]);
    expect(servedBy(cluster.leader)).toBeGreaterThan(0);
  }),
);

test.each([
  ["is moved away", moveAway],
  ["stops", (cluster) => stop(cluster, cluster.follower)],
  ["drains", ({ world, varve, follower }) => world.run(varve.admin.setDraining(follower.nodeId, true))],
  ["is dropped from the ISR", ({ world, leader, follower }) => world.network.cut(leader.name, follower.name)],
  ["is cut off from all nodes", cutFromPeers],
  ["may no longer serve reads", (cluster) => setFollowerReads(cluster, "false")],
])("an old Kafka client is sent back to the leader if its follower %s", (_, fail) =>
  inRacks(async (cluster) => {
    const reader = await cluster.consumeOld();
    await fail(cluster);
    await sendAll(cluster, "t", ["second"]);
    await cluster.world.runFor(8_000);
    expect(reader).toMatchObject({ nodeId: cluster.leader.nodeId, offset: 2 });
    expect(reader.fetches).toBeLessThan(30);
  }),
);

test("an old Kafka client is sent back to the leader if its follower is decommissioned", () =>
  inRacks(async ({ world, varve, leader, follower, consumeOld }) => {
    const reader = await consumeOld();
    // Two replicas leave a broker to move to.
    const replicas = [leader.nodeId, follower.nodeId];
    await world.run(varve.admin.reassignPartitions([{ topic: "t", partition: 0, replicas }]));
    await world.runFor(3_000);
    expect(reader.nodeId).toBe(follower.nodeId);
    await world.run(varve.admin.balancing.decommission([follower.nodeId]));
    await world.runFor(3_000);
    expect(reader.nodeId).toBe(leader.nodeId);
  }));

test("the leader redirects only while follower reads are enabled", () =>
  inRacks(async (cluster) => {
    const { world, leader, follower, kafkaFetch } = cluster;
    await setFollowerReads(cluster, "false");
    await world.runFor(1_000);
    expect(await kafkaFetch(leader, 0)).toBe("records");
    await setFollowerReads(cluster, "true");
    await world.runFor(1_000);
    expect(await kafkaFetch(leader, 0)).toBe(`redirect to ${follower.nodeId}`);
  }));

test("readers leave a replica as soon as a move is about to remove it", () =>
  inRacks(async (cluster) => {
    const { world, varve, leader, other, follower } = cluster;
    const reader = await cluster.consumeOld();
    // The move cannot finish without this broker.
    await stop(cluster, other);
    await moveAway(cluster);
    await world.runFor(3_000);
    expect((await world.run(varve.admin.describeTopic("t"))).partitions[0].inSyncReplicas).toContain(follower.nodeId);
    expect(reader.nodeId).toBe(leader.nodeId);
    expect(await cluster.kafkaFetch(leader, 0)).toBe("records");
  }));

test.each([
  ["is dropped from the ISR", ({ world, leader, follower }) => world.network.cut(leader.name, follower.name), 2_000],
  ["loses the controller", cutFromPeers, 7_000],
])("a long poll ends when its follower %s", (_, fail, withinMs) =>
  inRacks(async (cluster) => {
    const values = await cluster.consume({ maxWaitMs: 60_000 });
    fail(cluster);
    await sendAll(cluster, "t", ["second"]);
    await cluster.world.runUntil(() => values.length === 2, withinMs);
    expect(values).toEqual(["first", "second"]);
  }),
);

test("a consumer leaves a follower that stays in the ISR but misses the last commit", () =>
  inRacks(async ({ world, varve, consume, leader, other, follower }) => {
    const values = await consume();
    other.node.pause(400);
    const sent = varve.send("t", { value: "second" });
    await world.runFor(200);
    world.network.cut(leader.name, follower.name);
    await world.run(sent);
    await world.runUntil(() => values.length === 2, 13_000);
    expect(values).toEqual(["first", "second"]);
  }));

test("a consumer under a quota stays with its follower, and gets its rate", () =>
  inRacks(async (cluster) => {
    const { world, varve, leader, follower } = cluster;
    await world.run(varve.admin.security.setQuota("ANONYMOUS", { consumer_byte_rate: 2_000 }));
    for (let count = 0; count < 8; count++) await sendAll(cluster, "t", ["x".repeat(10_000)]);
    const values = await cluster.consume();
    await world.runFor(15_000);
    expect(values.length).toBeLessThan(7);
    await world.runUntil(() => values.length === 9, 25_000);
    expect(servedBy(leader)).toBe(0);
    expect(servedBy(follower)).toBeLessThan(90_000);
  }));

test("a consumer goes back to its follower once that has recovered", () =>
  inRacks(async (cluster) => {
    const { world, leader, follower } = cluster;
    const values = await cluster.consume();
    follower.node.pause(10_000);
    await sendAll(cluster, "t", ["second"]);
    await world.runFor(35_000);
    const before = servedBy(leader);
    await sendAll(cluster, "t", ["third"]);
    await world.runFor(100);
    expect(values).toEqual(["first", "second", "third"]);
    expect(servedBy(leader)).toBe(before);
  }));

test.each([
  ["the leader", "", 500, 3_000],
  ["the leader with long polls", "", 60_000, 11_000],
  ["a follower", undefined, 500, 3_000],
])("a consumer of %s follows a new leader while the old one hangs", (_, rack, maxWaitMs, withinMs) =>
  inRacks(async (cluster) => {
    const values = await cluster.consume({ maxWaitMs }, rack);
    cluster.leader.node.pause(50_000);
    await sendAll(cluster, "t", ["second"]);
    await cluster.world.runUntil(() => values.length === 2, withinMs);
    expect(values).toEqual(["first", "second"]);
  }),
);

test("a consumer leaves a hung leader whose stream is full of abandoned fetches", () =>
  inRacks(async (cluster) => {
    const { world, varve, leader } = cluster;
    const reader = await world.run(
      connect(`${leader.name}:7070`, { ports: world.node("reader").ports, onWarning: () => {} }),
    );
    const consumer = reader.consume("t", { from: "earliest" });
    await world.run(consumer.take());
    leader.node.pause(50_000);
    // A stream takes 100 requests.
    for (let count = 0; count <= 100; count++) {
      await world.run(consumer.seek({ topic: "t", partition: 0 }, 1));
      await world.runFor(1);
    }
    const taking = consumer.take();
    await world.run(varve.send("t", { value: "second" }), 60_000);
    expect(await world.run(taking, 3_000)).toMatchObject({ nextOffset: 2 });
  }));
