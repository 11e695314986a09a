// The rules and limits of one MQTT connection.

import { describe, expect, test } from "vitest";
import { closeCount, inMqttCluster, numbers, onOneNode, persistent, publishOf } from "./world.ts";

describe("a connection", () => {
  test("gets an id and the limits, and is closed with a reason when it breaks a rule", () =>
    onOneNode(async ({ connect, dial, world }, node) => {
      const assigned = await connect(node, "", { properties: { sessionExpiryInterval: 0xffff_ffff } });
      expect(assigned.connack.properties).toMatchObject({
        assignedClientIdentifier: expect.stringMatching(/^varve-/),
        sessionExpiryInterval: 90 * 86_400,
        receiveMaximum: 1_024,
        topicAliasMaximum: 64,
      });
      expect(assigned.connack.properties).not.toHaveProperty("serverKeepAlive");
      const scram = await dial(node, "a", { properties: { authenticationMethod: "SCRAM-SHA-256" } });
      expect(await scram.next("connack")).toMatchObject({ reasonCode: 0x8c });
      const long = await dial(node, "x".repeat(1_025), { protocolVersion: 4 });
      expect(await long.next("connack")).toMatchObject({ returnCode: 2 });

      const broken = [
        [0x94, [publishOf("t", "", 0, 0, { properties: { topicAlias: 65 } })]],
        [0x82, [publishOf("", "", 0, 0, { properties: { topicAlias: 1 } })]],
        [0x82, [{ cmd: "disconnect", properties: { sessionExpiryInterval: 5 } }]],
        [0x93, numbers(1, 1_026).map((id) => publishOf("t", "", 2, Number(id)))],
      ] as const;
      for (const [reasonCode, packets] of broken) {
        const client = await connect(node, "a");
        client.send(...packets);
        expect(await client.closed()).toBe(reasonCode);
      }
      const large = await connect(node, "a");
      large.socket.write([Uint8Array.of(0x30, 0xff, 0xff, 0xff, 0x7f)], () => {});
      expect(await large.closed()).toBe(0x95);

      const quiet = await connect(node, "a", { keepalive: 2 });
      await world.runFor(2_900);
      expect(quiet.isClosed).toBe(false);
      expect(await quiet.closed()).toBe(0x8d);
    }));

  test("is closed for a message that is too large, until its topic's limit is raised", () =>
    inMqttCluster({ nodes: 1, config: { "gateway.routes": ["big/#=big"] } }, async (cluster) => {
      const { connect, world, varve } = cluster;
      const node = cluster.servers[0]!;
      const payload = "x".repeat(1_400_000);
      const causeOfClose = async (topic: string) => {
        const client = await connect(node, "device", { protocolVersion: 4 });
        client.send(publishOf(topic, payload, 1, 1));
        await client.closed();
        return JSON.stringify(node.node.logBook.lines.findLast(({ message }) => message === "closing connection"));
      };
      const reader = await connect(node, "reader");
      await reader.subscribe("big/#", 0);
      const device = await connect(node, "early", { protocolVersion: 4 });
      expect(await causeOfClose("big/a")).toContain("too large: the limit is 1310720; raise max.message.bytes");

      await world.run(varve.admin.alterConfigs("big", { set: { "max.message.bytes": 1_500_000 } }));
      await world.runFor(100);
      await device.publish("big/a", payload, 1, { retain: true });
      expect((await reader.next("publish")).payload).toHaveLength(payload.length);
      expect((await connect(node, "new")).connack.properties).toMatchObject({ maximumPacketSize: 1_500_000 });
      expect(await causeOfClose("other")).toMatch(/too large: topic mqtt .* allows 1310720/);
      expect(closeCount(node, "too-large")).toBe(2);
    }));

  test("gets no response above its Maximum Packet Size", () =>
    onOneNode(async ({ connect, dial }, node) => {
      const taking = (maximumPacketSize: number) => ({ properties: { maximumPacketSize } });
      const tiny = await dial(node, "a", taking(4));
      await tiny.closed();
      expect(tiny.packets).toEqual([]);
      expect(await (await dial(node, "a", taking(15))).next("connack")).toMatchObject({ reasonCode: 0x95, length: 3 });

      const subscriptions = (count: number) => numbers(0, count).map((topic) => ({ topic, qos: 0 as const }));
      const [subscriber, other] = [await connect(node, "a", taking(16)), await connect(node, "b", taking(16))];
      subscriber.send({ cmd: "subscribe", messageId: 1, subscriptions: subscriptions(11) });
      expect(await subscriber.next("suback")).toMatchObject({ length: 14 });
      subscriber.send({ cmd: "subscribe", messageId: 1, subscriptions: subscriptions(12) });
      other.send({ cmd: "unsubscribe", messageId: 1, unsubscriptions: numbers(0, 12) });
      for (const client of [subscriber, other])
        expect(await client.next("disconnect")).toMatchObject({ reasonCode: 0x95 });
    }));

  test.each([1, 2, 5])("that a shared message keeps crashing loses only that one to a delivery limit of %i", (limit) =>
    onOneNode(async ({ connect, world, varve }, node) => {
      const options = { clean: false, protocolVersion: 4 } as const;
      let worker = await connect(node, "worker", options);
      await worker.subscribe("$share/workers/jobs", 1);
      const { groupId } = (await world.run(varve.admin.queues.list()))[0]!;
      const set = { "share.delivery.count.limit": limit, "errors.deadletterqueue.topic.name": "dlq.workers" };
      await world.run(varve.admin.queues.configure(groupId, { set }));
      await world.runFor(10_000);
      const writer = await connect(node, "writer");
      writer.send(...numbers(0, 50).map((payload, at) => publishOf("jobs", payload, 1, at + 1)));
      const handled = new Set<string>();
      let crashes = 0;
      for (await world.runFor(500); worker.packets.length > 0; await world.runFor(200)) {
        const { payload, messageId } = await worker.next("publish");
        if (String(payload) !== "5") {
          handled.add(String(payload));
          worker.send({ cmd: "puback", messageId: messageId! });
          continue;
        }
        crashes += 1;
        await worker.disconnect();
        worker = await connect(node, "worker", options);
      }
      expect([...handled]).toEqual(numbers(0, 50).toSpliced(5, 1));
      expect(crashes).toBe(limit);
      const letters = await world.run(
        Array.fromAsync(varve.consume("dlq.workers", { from: "earliest", until: "end" })),
      );
      expect(letters.map(({ value }) => Buffer.from(value!).toString())).toEqual(["5"]);
    }),
  );

  test("that uses up a shared message's deliveries does not lose it, although no dead-letter topic was named", () =>
    onOneNode(async ({ connect, world, varve }, node) => {
      const worker = await connect(node, "worker", { clean: false, protocolVersion: 4 });
      await worker.subscribe("$share/workers/jobs", 1);
      const { groupId } = (await world.run(varve.admin.queues.list()))[0]!;
      expect((await world.run(varve.admin.describeHealth())).findings ?? []).toEqual([]);
      await world.run(varve.admin.queues.configure(groupId, { set: { "share.delivery.count.limit": 1 } }));
      await world.runFor(10_000);
      (await connect(node, "writer")).send(publishOf("jobs", "poison", 1, 1));
      await worker.next("publish");
      await worker.disconnect();
      await world.runFor(60_000);
      expect(JSON.stringify((await world.run(varve.admin.describeHealth())).findings)).toContain("dlq.mqtt");
      await world.run(varve.admin.createTopic({ name: "dlq.mqtt" }));
      await world.runFor(60_000);
      const letters = await world.run(Array.fromAsync(varve.consume("dlq.mqtt", { from: "earliest", until: "end" })));
      expect(letters.map((letter) => letter.text())).toEqual(["poison"]);
    }));

  test.each([1, 2])("that runs shared messages concurrently loses only the one that kills it, in %i groups", (groups) =>
    onOneNode(async ({ connect, world, varve }, node) => {
      const options = { clean: false, protocolVersion: 4 } as const;
      let worker = await connect(node, "worker", options);
      for (const group of numbers(0, groups)) await worker.subscribe(`$share/workers/jobs/${group}`, 1);
      const set = { "share.delivery.count.limit": 2, "errors.deadletterqueue.topic.name": "dlq.workers" };
      for (const { groupId } of await world.run(varve.admin.queues.list()))
        await world.run(varve.admin.queues.configure(groupId, { set }));
      await world.runFor(10_000);
      const writer = await connect(node, "writer");
      const topicOf = (payload: string) => `jobs/${payload === "3" ? groups - 1 : 0}`;
      writer.send(...numbers(0, 7).map((payload, at) => publishOf(topicOf(payload), payload, 1, at + 1)));
      const finished: string[] = [];
      let running: { payload: string; messageId: number; endMs: number }[] = [];
      for (let nowMs = 0; nowMs < 120_000; nowMs += 100) {
        await world.runFor(100);
        while (worker.packets.length > 0) {
          const { payload, messageId } = await worker.next("publish");
          const endMs = nowMs + (String(payload) === "3" ? 2_000 : 3_000);
          running.push({ payload: String(payload), messageId: messageId!, endMs });
        }
        for (const { payload, messageId } of running.filter(({ endMs }) => endMs === nowMs)) {
          if (payload === "3") {
            await worker.disconnect();
            worker = await connect(node, "worker", options);
            running = [];
            break;
          }
          finished.push(payload);
          worker.send({ cmd: "puback", messageId });
        }
      }
      expect(finished.toSorted()).toEqual(numbers(0, 7).toSpliced(3, 1));
      const letters = await world.run(
        Array.fromAsync(varve.consume("dlq.workers", { from: "earliest", until: "end" })),
      );
      expect(letters.map(({ value }) => Buffer.from(value!).toString())).toEqual(["3"]);
    }),
  );

  test.each([1, 2])(
    "that works in batches soon loses the message that kills it, and no other, in %i groups",
    (groups) =>
      onOneNode(async ({ connect, world, varve }, node) => {
        const options = { clean: false, protocolVersion: 4 } as const;
        let worker = await connect(node, "worker", options);
        for (const group of numbers(0, groups)) await worker.subscribe(`$share/workers/jobs/${group}`, 1);
        const set = { "share.delivery.count.limit": 4, "errors.deadletterqueue.topic.name": "dlq.workers" };
        for (const { groupId } of await world.run(varve.admin.queues.list()))
          await world.run(varve.admin.queues.configure(groupId, { set }));
        await world.runFor(10_000);
        const writer = await connect(node, "writer");
        writer.send(...numbers(0, 10).map((payload, at) => publishOf(`jobs/${at % groups}`, payload, 1, at + 1)));
        const finished: string[] = [];
        for (let nowMs = 0; nowMs < 40_000; nowMs += 100) {
          await world.runFor(100);
          if (nowMs % 200 === 0) writer.send(publishOf("jobs/0", "later", 1, nowMs + 100));
          if (worker.packets.length < 2) continue;
          const batch = [];
          while (worker.packets.length > 0) batch.push(await worker.next("publish"));
          const payloads = batch.map(({ payload }) => String(payload));
          if (payloads.includes("3")) {
            await worker.disconnect();
            worker = await connect(node, "worker", options);
            continue;
          }
          finished.push(...payloads);
          for (const { messageId } of batch) worker.send({ cmd: "puback", messageId: messageId! });
        }
        expect(finished).toEqual(expect.arrayContaining(numbers(0, 10).toSpliced(3, 1)));
        const letters = await world.run(
          Array.fromAsync(varve.consume("dlq.workers", { from: "earliest", until: "end" })),
        );
        expect(letters.map(({ value }) => Buffer.from(value!).toString())).toEqual(["3"]);
      }),
  );

  test("can get one copy for overlapping filters, with their options, aliases and its own limits", () =>
    inMqttCluster({ nodes: 1, config: { "mqtt.copy.per.identifier": false } }, async ({ connect, world, servers }) => {
      const node = servers[0]!;
      const properties = { receiveMaximum: 2, maximumPacketSize: 100, topicAliasMaximum: 1 };
      const [reader, writer] = [await connect(node, "reader", { properties }), await connect(node, "writer")];
      await writer.publish("a/old", "kept", 1, { retain: true });
      await reader.subscribe("a/+", 0, { rh: 2 }, 7);
      await reader.subscribe("a/b", 1, { rap: true }, 8);
      await writer.subscribe("a/b", 1, { nl: true });
      await writer.publish("a/b", "x".repeat(100), 1, { properties: { topicAlias: 3 } });
      await writer.publish("", "1", 2, { retain: true, properties: { topicAlias: 3 } });
      for (const payload of ["2", "3"]) await writer.publish("a/b", payload);
      await world.runFor(100);
      expect(reader.packets).toMatchObject([
        {
          topic: "a/b",
          qos: 1,
          retain: true,
          properties: { topicAlias: 1, subscriptionIdentifier: expect.arrayContaining([7, 8]) },
        },
        { topic: "", retain: false, properties: { topicAlias: 1 } },
      ]);
      expect(await reader.receiveAll()).toEqual(["1", "2", "3"]);
      expect(writer.packets).toEqual([]);

      await reader.subscribe("a/old", 1, { rh: 1 });
      expect(await reader.receiveAll()).toEqual(["kept"]);
      await reader.subscribe("a/old", 1, { rh: 1 });
      reader.send({ cmd: "unsubscribe", messageId: 2, unsubscriptions: ["a/+", "a/b", "a/c"] });
      expect(await reader.next("unsuback")).toMatchObject({ granted: [0, 0, 0x11] });
      await writer.publish("a/b", "4");
      expect(await reader.receiveAll()).toEqual([]);
    }));

  test("of MQTT 5 gets the maximum keep-alive in place of a longer one or none", () =>
    inMqttCluster({ nodes: 1, config: { "mqtt.keep.alive.max.ms": 3_500 } }, async ({ connect, world, servers }) => {
      const node = servers[0]!;
      const equal = await connect(node, "equal", { keepalive: 4 });
      expect(equal.connack.properties).not.toHaveProperty("serverKeepAlive");
      const old = await connect(node, "old", { keepalive: 120, protocolVersion: 4 });
      const limited = [await connect(node, "long", { keepalive: 120 }), await connect(node, "none", { keepalive: 0 })];
      await world.runFor(5_000);
      for (const client of limited)
        expect(client).toMatchObject({ isClosed: false, connack: { properties: { serverKeepAlive: 4 } } });
      await world.runFor(2_000);
      for (const client of limited) expect(client).toMatchObject({ isClosed: true, packets: [{ reasonCode: 0x8d }] });
      expect(old.isClosed).toBe(false);
    }));

  test("that stops reading is paused, and loses nothing", () =>
    onOneNode(async ({ connect, world }, node) => {
      const [reader, writer] = [await connect(node, "reader"), await connect(node, "writer")];
      await reader.subscribe("t", 1);
      reader.socket.pause();
      const sent = numbers(0, 600).map((number) => number.padEnd(4_000));
      writer.send(...sent.map((payload, at) => publishOf("t", payload, (at % 2) as 0 | 1, at + 1)));
      await world.runUntil(() => writer.packets.length === 300, 10_000);
      reader.socket.resume();
      // QoS 0 messages pass those that wait for the window.
      const byQos = (payloads: readonly string[]) => Object.groupBy(payloads.map(Number), (number) => number % 2);
      expect(byQos(await reader.receiveAll())).toEqual(byQos(sent));
    }));
});

test("pipelined SUBSCRIBE packets share their round trips, and each gets its own SUBACK", () =>
  inMqttCluster({ nodes: 1 }, async ({ world, servers, connect }) => {
    const client = await connect(servers[0]!, "hub", persistent);
    await client.subscribe("first", 1);
    const ids = Array.from({ length: 300 }, (_, at) => at + 1);
    const qosOf = (id: number) => (id % 3) as 0 | 1 | 2;
    client.send(
      ...ids.map((id) => ({
        cmd: "subscribe" as const,
        messageId: id,
        subscriptions: [{ topic: `t/${id % 200}`, qos: qosOf(id) }],
      })),
    );
    const acksPerStep: number[] = [];
    while (client.packets.length < ids.length) {
      const before = client.packets.length;
      await world.runUntil(() => client.packets.length > before, 60_000);
      acksPerStep.push(client.packets.length - before);
    }
    expect(acksPerStep.length).toBeLessThan(30);
    expect(client.packets.splice(0)).toMatchObject(ids.map((id) => ({ messageId: id, granted: [qosOf(id)] })));
    await client.publish("t/151", "on", 0);
    expect(await client.receiveAll()).toEqual(["on"]);
  }));
