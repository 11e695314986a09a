// A stored session's backlog through deleted records, changed subscriptions, kills and limits.

import { describe, expect, test } from "vitest";
import { inMqttCluster, type MqttCluster, numbers, onOneNode, onThreeNodes, persistent, willOf } from "./world.ts";

const narrow = { clean: false, properties: { sessionExpiryInterval: 3_600, receiveMaximum: 1 } };

async function deleteRecords({ world, varve }: MqttCluster, before?: number): Promise<void> {
  const [end] = await world.run(varve.admin.listOffsets("mqtt", "latest"));
  await world.run(varve.admin.deleteRecords("mqtt", [{ partition: 0, before: before ?? end!.offset }]));
}

describe("a session that has lost messages", () => {
  test.each([
    ["unread", "t", 0],
    ["queued by the node that follows it", "t", 95_000],
    ["of a shared subscription", "$share/g/t", 0],
  ])("is not present until its client has learned that: %s", (_, filter, awayMs) =>
    onOneNode(async (cluster, node) => {
      const { connect, world, stored } = cluster;
      const [writer, first] = [
        await connect(node, "writer"),
        await connect(node, "reader", { ...persistent, ...willOf("will", 3_000) }),
      ];
      await first.subscribe(filter, 1);
      first.socket.destroy();
      await world.runFor(100);
      await writer.publish("t", "lost");
      await world.runFor(awayMs);
      await deleteRecords(cluster);

      const silent = await connect(node, "reader", persistent);
      expect(silent.connack.sessionPresent).toBe(false);
      expect(await stored("will")).toEqual(["offline"]);
      const told = await connect(node, "reader", persistent);
      expect(told.connack.sessionPresent).toBe(false);
      await told.subscribe(filter, 1);
      await told.disconnect();
      await writer.publish("t", "new");
      const last = await connect(node, "reader", persistent);
      expect(last.connack.sessionPresent).toBe(true);
      expect(await last.receiveAll()).toEqual(["new"]);
      expect(node.ports!.metrics.value("varve_mqtt_sessions_lost_total")).toBe(1);
    }),
  );

  test("ends while it is connected", () =>
    onOneNode(async (cluster, node) => {
      const [writer, slow] = [await cluster.connect(node, "writer"), await cluster.connect(node, "reader", narrow)];
      await slow.subscribe("t", 1);
      for (const payload of numbers(0, 3)) await writer.publish("t", payload);
      await deleteRecords(cluster);
      // The node's cache forgets the records.
      await cluster.world.runFor(120_000);
      slow.send({ cmd: "puback", messageId: (await slow.next("publish")).messageId! });
      expect(await slow.closed()).toBe(0x97);
      expect((await cluster.connect(node, "reader", narrow)).connack.sessionPresent).toBe(false);
    }));

  test("is not present after its topic was deleted", () =>
    onOneNode(async ({ connect, world, varve }, node) => {
      const first = await connect(node, "reader", persistent);
      await first.subscribe("t", 1);
      await first.disconnect();
      await (await connect(node, "writer")).publish("t", "lost");
      await world.run(varve.admin.deleteTopic("mqtt"));
      await world.runFor(1_000);
      expect((await connect(node, "reader", persistent)).connack.sessionPresent).toBe(false);
    }));
});

test("a session outlasts the deletion of records that it did not await", () =>
  onOneNode(async (cluster, node) => {
    const { connect, world } = cluster;
    const writer = await connect(node, "writer");
    for (const [name, qos] of [
      ["sleeper", 1],
      ["casual", 0],
    ] as const) {
      const client = await connect(node, name, persistent);
      await client.subscribe("t", qos);
      await client.disconnect();
    }
    for (const payload of numbers(0, 5)) await writer.publish("telemetry", payload);
    await writer.publish("t", "command");
    await world.runFor(95_000);
    await deleteRecords(cluster, 5);
    expect(await (await connect(node, "sleeper", persistent)).receiveAll()).toEqual(["command"]);
    expect((await connect(node, "casual", persistent)).connack.sessionPresent).toBe(true);
  }));

test("absent sessions that are too many to follow at once take turns, and outlast other traffic", () =>
  onOneNode(async (cluster, node) => {
    const { connect, world } = cluster;
    const names = numbers(0, 3);
    // Two sessions reach the limit of 250,000 levels.
    const subscriptions = numbers(0, 640).map((first) => ({ topic: first + "/".repeat(199), qos: 1 as const }));
    for (const name of names) {
      const client = await connect(node, name, persistent);
      client.send({ cmd: "subscribe", messageId: 1, subscriptions });
      expect(new Set((await client.next("suback")).granted)).toEqual(new Set([1]));
      await client.disconnect();
    }
    await (await connect(node, "writer")).publish("telemetry", "unrelated");
    await world.runFor(720_000);
    await deleteRecords(cluster);
    for (const name of names) expect((await connect(node, name, persistent)).connack.sessionPresent, name).toBe(true);
  }));

test("a backlog keeps its subscriptions and its place before retained messages when its node is killed", () =>
  onThreeNodes(async ({ connect }, leader, victim, survivor) => {
    const [writer, first] = [await connect(leader, "writer"), await connect(victim, "reader", narrow)];
    await first.subscribe("lowered", 1);
    await first.subscribe("removed", 1);
    for (const at of numbers(0, 3)) {
      await writer.publish("lowered", `l${at}`, 1, { retain: true });
      await writer.publish("removed", `r${at}`);
    }
    await first.next("publish");
    await first.subscribe("lowered", 0);
    first.send({ cmd: "unsubscribe", messageId: 2, unsubscriptions: ["removed"] });
    await first.next("unsuback");
    victim.kill("process");
    await writer.publish("removed", "too late");

    const second = await connect(survivor, "reader", narrow);
    await writer.publish("lowered", "live");
    expect(await second.receiveAll()).toEqual(["l0", "r0", "l1", "r1", "l2", "r2", "l2", "live"]);
  }));

test("the copies for several identifiers respect the Receive Maximum, and survive a takeover", () =>
  onOneNode(async ({ connect, world }, node) => {
    const [writer, first] = [await connect(node, "writer"), await connect(node, "reader", narrow)];
    for (const [at, filter] of ["#", "t", "+"].entries()) await first.subscribe(filter, 2, {}, at + 1);
    await writer.publish("t", "a", 2);
    await world.runFor(300);
    expect(first.packets).toHaveLength(1);
    const second = await connect(node, "reader", narrow);
    expect(await second.receiveAll()).toEqual(["a", "a", "a"]);
    await writer.publish("t", "b");
    expect(await second.receiveAll()).toEqual(["b", "b", "b"]);
  }));

test("QoS 0 messages pass a long backlog once, also for a worker of a shared subscription", () =>
  onOneNode(async ({ connect, world }, node) => {
    const [writer, worker] = [await connect(node, "writer"), await connect(node, "worker", narrow)];
    await worker.subscribe("$share/g/job", 1);
    await worker.subscribe("$share/g/note", 0);
    await worker.subscribe("t", 1);
    await writer.publish("job", "job");
    const job = await worker.next("publish");
    for (const payload of numbers(0, 20)) await writer.publish("t", payload);
    await writer.publish("t", "cancel", 0);
    await writer.publish("note", "note");
    expect((await worker.receiveAll()).sort()).toEqual(["cancel", "note"]);
    worker.send({ cmd: "puback", messageId: job.messageId! });
    await world.runFor(10);
    expect(await worker.receiveAll()).toEqual(numbers(0, 20));
  }));

test("settings choose the window, the copies and the limit of retained messages", () => {
  const config = {
    "mqtt.inflight.messages": 2,
    "mqtt.copy.per.identifier": false,
    "mqtt.retained.messages": 2,
    "mqtt.retained.bytes": 2_147_483_648,
    "mqtt.sessions.bytes": 2_147_483_648,
  };
  return inMqttCluster({ nodes: 1, config }, async ({ connect, world, servers: [node] }) => {
    const [writer, reader] = [await connect(node!, "writer"), await connect(node!, "reader", persistent)];
    for (const [at, filter] of ["t/#", "t/+"].entries()) await reader.subscribe(filter, 1, {}, at + 1);
    const codes: number[] = [];
    for (const at of numbers(0, 3)) codes.push(await writer.publish(`t/${at}`, at, 1, { retain: true }));
    expect(codes).toEqual([0, 0, 0x97]);
    await writer.publish("t/live", "");
    await world.runFor(300);
    expect(reader.packets).toMatchObject([0, 1].map(() => ({ properties: { subscriptionIdentifier: { length: 2 } } })));
  });
});

test("compaction of a shared subscription's message ends no session, but a deletion does", () => {
  const config = { "gateway.routes": ["state/#=state"], "log.cleaner.backoff.ms": 500 };
  return inMqttCluster({ nodes: 1, config }, async ({ connect, world, servers, varve }) => {
    const { admin } = varve;
    const compacted = { "cleanup.policy": "compact,delete", "segment.ms": 500, "min.cleanable.dirty.ratio": 0 };
    await world.run(admin.createTopic({ name: "state", partitions: 1, config: compacted }));
    const rejoin = () => connect(servers[0]!, "worker", persistent);
    const writer = await connect(servers[0]!, "writer");
    let worker = await rejoin();
    await worker.subscribe("$share/g/state/#", 1);
    await writer.publish("state/a", "superseded");
    await worker.next("publish");
    await worker.disconnect();
    for (const name of ["a", "b", "c"]) {
      await writer.publish(`state/${name}`, name);
      await world.runFor(10_000);
    }
    // The queue's cache still has the record.
    servers[0]!.kill("process", 100);
    await world.runFor(15_000);
    worker = await rejoin();
    expect(await worker.receiveAll(2_000)).toEqual(["a", "b", "c"]);
    await worker.disconnect();
    const [queue] = await world.run(admin.queues.list());
    expect((await world.run(admin.queues.describe(queue!.groupId))).partitions[0]!.status!.removed).toBe(1);
    worker = await rejoin();
    expect(worker.connack.sessionPresent).toBe(true);

    await worker.disconnect();
    await (await connect(servers[0]!, "writer")).publish("state/d", "deleted");
    await world.run(admin.deleteRecords("state", [{ partition: 0 }]));
    expect((await rejoin()).connack.sessionPresent).toBe(false);
  });
});
