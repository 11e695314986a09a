// MQTT sessions through takeovers, kills and network partitions.

import { decodeSession, SessionMirror, sessionTable } from "@varve/gateway-mqtt";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { superUserAdmin } from "../../../../../test/sim/scenarios/secure-world.ts";
import { superUser } from "../../../../../test/sim/security/plan.ts";
import type { SupervisedServer } from "../../../../../test/sim/supervised-server.ts";
import { closeCount, inMqttCluster, numbers, onOneNode, onThreeNodes, persistent, publishOf, willOf } from "./world.ts";

describe("a session", () => {
  test("that is already absent ends by a lowered mqtt.session.expiry.max.ms", () =>
    onOneNode(async ({ connect, world, awaitHealthy }, node) => {
      const sessionCount = () => node.ports!.metrics.value("varve_mqtt_sessions");
      for (const name of ["returns", "stays away"]) await (await connect(node, name, persistent)).disconnect();
      await world.runFor(1_000);
      node.reconfigure({ "mqtt.session.expiry.max.ms": 30_000 });
      node.kill("process", 100);
      await world.runFor(10_000);
      await awaitHealthy();
      expect((await connect(node, "returns", persistent)).connack.sessionPresent).toBe(true);
      expect(sessionCount()).toBe(2);
      await world.runFor(25_000);
      expect(sessionCount()).toBe(1);
      expect((await connect(node, "stays away", persistent)).connack.sessionPresent).toBe(false);
    }));

  test("resumes on another node with its unacknowledged and queued messages, until it expires", () =>
    onThreeNodes(async ({ connect, world }, leader, other, third) => {
      const options = { clean: false, properties: { sessionExpiryInterval: 10 } };
      const writer = await connect(leader, "writer");
      const first = await connect(other, "reader", options);
      await first.subscribe("t", 2);
      for (const [payload, qos] of [
        ["acked", 1],
        ["unacked", 1],
        ["released", 2],
      ] as const)
        await writer.publish("t", payload, qos);
      const [acked, unacked, released] = [
        await first.next("publish"),
        await first.next("publish"),
        await first.next("publish"),
      ];
      first.send({ cmd: "puback", messageId: acked.messageId! }, { cmd: "pubrec", messageId: released.messageId! });
      await first.next("pubrel");
      await first.disconnect();
      for (const [payload, qos] of [
        ["dropped", 0],
        ["queued", 1],
      ] as const)
        await writer.publish("t", payload, qos);

      const second = await connect(third, "reader", {
        ...options,
        properties: { ...options.properties, receiveMaximum: 1 },
      });
      await world.runFor(200);
      expect(second.connack.sessionPresent).toBe(true);
      expect(second.packets).toMatchObject([
        { cmd: "publish", dup: true, messageId: unacked.messageId },
        { cmd: "pubrel", messageId: released.messageId },
      ]);
      expect(await second.receiveAll()).toEqual(["unacked", "queued"]);

      const last = await connect(leader, "reader", options);
      expect(await second.closed()).toBe(0x8e);
      expect(await last.receiveAll()).toEqual([]);
      await last.disconnect();
      await world.runFor(10_100);
      expect((await connect(other, "reader", options)).connack.sessionPresent).toBe(false);
    }));

  test("keeps QoS 2 exact in both directions when the clients' node is killed at any step", () =>
    onThreeNodes(async ({ connect, world, stored, awaitHealthy, byLeadership }) => {
      const received: string[] = [];
      const steps = 8;
      for (let step = 0; step < steps; step += 1) {
        // Every other time, the node also leads the topic.
        const [victim, , survivor] = step % 2 === 0 ? byLeadership("mqtt") : byLeadership("mqtt").toReversed();
        const reader = await connect(victim!, "reader", persistent);
        if (step === 0) await reader.subscribe("t", 2);
        const writer = await connect(victim!, "writer", persistent);
        const startMs = world.nowMs;
        await writer.publish("timing", "", 2);
        writer.send(publishOf("t", String(step), 2, 1));
        await world.runFor(((world.nowMs - startMs) * 1.3 * step) / steps);
        victim!.kill("process");
        await writer.closed();

        const again = await connect(survivor!, "writer", persistent);
        if (writer.packets.length === 0) {
          again.send(publishOf("t", String(step), 2, 1, { dup: true }));
          await again.next("pubrec");
        }
        again.send({ cmd: "pubrel", messageId: 1 });
        await again.next("pubcomp");
        const resumed = await connect(survivor!, "reader", persistent);
        await world.runUntil(() => resumed.packets.some(({ cmd }) => cmd === "publish"), 10_000);
        const [held] = reader.packets;
        if (held !== undefined) expect(resumed.packets.at(-1)).toMatchObject({ messageId: held.messageId, dup: true });
        received.push(...(await resumed.receiveAll()));
        await awaitHealthy();
      }
      expect(received).toEqual(numbers(0, steps));
      expect(await stored("t")).toEqual(numbers(0, steps));
    }));

  test("is not doubled by the QoS 2 write of a frozen node, which arrives after its successor's", () =>
    onThreeNodes(async ({ connect, world, stored, awaitHealthy, byLeadership }) => {
      for (let step = 0; step < 2; step += 1) {
        const [, frozen, survivor] = byLeadership("mqtt");
        const writer = await connect(frozen, "writer", persistent);
        await writer.publish("timing", "", 2);
        const startMs = world.nowMs;
        await writer.publish("timing", "", 2);
        writer.send(publishOf("t", String(step), 2, 1));
        await world.runFor(((world.nowMs - startMs) * (step + 1)) / 6);
        frozen.node.pause(12_000);
        const again = await connect(survivor, "writer", persistent);
        again.send(publishOf("t", String(step), 2, 1, { dup: true }));
        await again.next("pubrec");
        again.send({ cmd: "pubrel", messageId: 1 });
        await again.next("pubcomp");
        await writer.closed();
        await awaitHealthy();
      }
      expect(await stored("t")).toEqual(numbers(0, 2));
    }));

  test("ends on an isolated node, which acknowledges nothing", () =>
    onThreeNodes(async ({ connect, world }, leader, isolated, third) => {
      const [idle, writer] = [
        await connect(isolated, "idle", persistent),
        await connect(isolated, "writer", { protocolVersion: 4 }),
      ];
      await idle.subscribe("t", 1);
      world.network.partition([isolated.name], [leader.name, third.name]);
      writer.send(publishOf("t", "unacked", 1, 1));
      await (await connect(leader, "other")).publish("t", "meanwhile");
      expect(await idle.closed()).toBe(0x80);
      await writer.closed();
      expect(writer.packets).toEqual([]);
      expect(closeCount(isolated, "unavailable")).toBe(2);
      expect(await (await connect(third, "idle", persistent)).receiveAll()).toEqual(["meanwhile"]);
    }));

  test("has one message in flight while its user is over its share of the table", () =>
    onOneNode(async ({ connect, world }, node) => {
      const hasCapacity = vi.spyOn(SessionMirror.prototype, "hasCapacity");
      onTestFinished(() => hasCapacity.mockRestore());
      const [reader, writer] = [await connect(node, "reader", persistent), await connect(node, "writer", persistent)];
      await reader.subscribe("t", 1);
      hasCapacity.mockReturnValue(false);
      await writer.publish("t", "0");
      await world.runFor(1_500);
      for (const payload of numbers(1, 5)) await writer.publish("t", payload);
      await world.runFor(100);
      expect(reader.packets).toHaveLength(1);
      expect(await reader.receiveAll()).toEqual(numbers(0, 5));
      writer.send(...numbers(1, 102).map((id) => publishOf("other", "", 2, Number(id))));
      expect(await writer.closed()).toBe(0x97);
      expect(writer.packets.filter(({ cmd }) => cmd === "pubrec")).toHaveLength(100);
    }));

  test("is stored exactly when its node stops", () =>
    onThreeNodes(async ({ connect }, leader, stopping, third) => {
      const [reader, writer] = [await connect(stopping, "reader", persistent), await connect(leader, "writer")];
      await reader.subscribe("t", 1);
      await writer.publish("t", "before");
      expect(await reader.receiveAll(20)).toEqual(["before"]);
      stopping.stop();
      expect(await reader.closed()).toBe(0x8b);
      await writer.publish("t", "after");
      expect(await (await connect(third, "reader", persistent)).receiveAll()).toEqual(["after"]);
    }));

  test("that stays offline keeps up with the log, and resumes without reading what did not match", () =>
    onOneNode(async ({ connect, world, varve }, node) => {
      const first = await connect(node, "reader", persistent);
      await first.subscribe("t", 1);
      await first.disconnect();
      const producer = varve.producer();
      for (let count = 0; count < 100_000; count += 1) producer.post("mqtt", { key: "o", value: null }, () => {});
      await world.run(producer.send("mqtt", { key: "t", value: "queued" }));
      await world.runFor(95_000);
      const [entry] = (await world.run(node.view!.broker!.catalog.list(sessionTable, {}, new AbortController().signal)))
        .entries;
      expect(decodeSession(entry!)).toMatchObject({
        cursor: [{ offsets: [100_001] }],
        deliveries: [{ source: { offset: 100_000 } }],
      });
      const second = await connect(node, "reader", persistent);
      expect(await second.next("publish")).toMatchObject({ payload: Buffer.from("queued"), dup: false });
    }));

  test("belongs to its user, whose ACLs decide each publish, subscription and will", () =>
    inMqttCluster(
      { config: { "access.control": "permissive", "super.users": [superUser.username] } },
      async (cluster) => {
        const { connect, dial, world, servers, awaitHealthy } = cluster;
        const [one, other] = servers as [SupervisedServer, SupervisedServer];
        const security = await superUserAdmin(cluster);
        const acls = ["ann", "bob"].flatMap((user) =>
          (["read", "write"] as const).map((operation) => {
            const resource = { resourceType: "topic", resourceName: "mqtt" } as const;
            return { ...resource, principal: `User:${user}`, operation, keyPrefix: `${user}/` };
          }),
        );
        for (const user of ["ann", "bob"]) await world.run(security.createUser(user, "secret"));
        await world.run(security.createAcls(acls));
        // The fixture's own client is anonymous, so the cluster could not start this way.
        for (const server of [one, other]) {
          Object.assign(server.config, { "access.control": "enforce", insecure: true });
          server.stop();
          await world.runUntil(() => server.isUp, 60_000);
          await awaitHealthy();
        }
        const as = (username: string, password = "secret") => ({ username, password: Buffer.from(password) });
        const rejected = [
          [0x87, {}],
          [0x86, as("ann", "wrong")],
          [0x87, { ...as("bob"), ...willOf("ann/state") }],
        ] as const;
        for (const [reasonCode, options] of rejected)
          expect(await (await dial(one, "id", options)).next("connack")).toMatchObject({ reasonCode });

        const ann = await connect(one, "id", { ...persistent, ...as("ann") });
        expect([await ann.subscribe("ann/#", 1), await ann.subscribe("bob/#", 1)]).toEqual([1, 0x87]);
        const bob = await connect(other, "id", { ...persistent, ...as("bob") });
        expect(bob.connack.sessionPresent).toBe(false);
        expect([await bob.publish("ann/t", "", 1), await bob.publish("ann/t", "", 2)]).toEqual([0x87, 0x87]);
        const old = await connect(one, "id", { ...as("bob"), protocolVersion: 4 });
        for (const qos of [0, 1, 2] as const) await old.publish("ann/t", "denied", qos, { retain: qos === 1 });
        expect(old).toMatchObject({ isClosed: false, packets: [] });
        expect(one.ports!.metrics.value("varve_mqtt_denied_total")).toBe(3);

        const dying = await connect(other, "dying", { ...as("ann"), ...willOf("ann/state") });
        await dying.publish("ann/t", "own");
        await world.run(security.deleteAcls({ principal: "User:ann", operation: "write", includeKeyPrefixes: true }));
        await world.runFor(100);
        dying.socket.destroy();
        expect(await ann.receiveAll()).toEqual(["own"]);
        expect(other.node.logBook.lines).toContainEqual(expect.objectContaining({ message: "dropped an MQTT will" }));
      },
    ));
});
