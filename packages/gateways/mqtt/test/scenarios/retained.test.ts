// Retained MQTT messages and wills, and their order among live messages.

import { OnceWriter } from "@varve/gateway";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { SupervisedServer } from "../../../../../test/sim/supervised-server.ts";
import { numbers, onOneNode, onThreeNodes, persistent, publishOf, type RawClient, willOf } from "./world.ts";

const retain = { retain: true };

describe("a retained message", () => {
  test("that is published after SUBACK arrives once and live, also after a reconnect", () =>
    onOneNode(async ({ connect }, node) => {
      const writer = await connect(node, "writer");
      // The first page ends before "t/z", and the reader takes one message at a time.
      writer.send(...numbers(1, 131).map((id) => publishOf(`t/${id}`, "old", 1, Number(id), retain)));
      for (const _ of numbers(1, 131)) await writer.next("puback");
      const options = { ...persistent, properties: { ...persistent.properties, receiveMaximum: 1 } };
      const [staying, leaving] = [await connect(node, "staying", options), await connect(node, "leaving", options)];
      for (const reader of [staying, leaving]) await reader.subscribe("t/+", 1);
      await leaving.disconnect();
      await writer.publish("t/z", "new", 1, retain);
      await writer.publish("t/zero", "zero", 0, retain);
      const later = (payloads: string[]) => payloads.filter((payload) => payload !== "old");
      expect(later(await staying.receiveAll(30))).toEqual(["new", "zero"]);
      // The log keeps no QoS 0 message for a client that is away, so it gets the retained copy.
      expect(later(await (await connect(node, "leaving", persistent)).receiveAll())).toEqual(["zero", "new"]);
    }));

  test("that is replaced while it is unacknowledged does not repeat its successor", () =>
    onOneNode(async ({ connect }, node) => {
      const [writer, reader] = [await connect(node, "writer"), await connect(node, "reader", persistent)];
      for (const topic of ["t/changes", "t/stays"]) await writer.publish(topic, topic, 2, retain);
      await reader.subscribe("t/+", 2);
      await reader.next("publish");
      await reader.disconnect();
      await writer.publish("t/changes", "new", 2, retain);
      expect(await (await connect(node, "reader", persistent)).receiveAll()).toEqual(["t/stays", "new"]);
    }));

  test("is the last one in the log, when clients of several nodes replace it at once, and ends with the topic", () =>
    onThreeNodes(async ({ connect, world, stored, varve }, ...nodes) => {
      const writers: RawClient[] = [];
      for (const node of [...nodes, nodes[0]]) writers.push(await connect(node, `w${writers.length}`, persistent));
      const rounds = numbers(1, 13);
      for (const round of rounds) {
        // The record of a QoS 2 message takes longer, since its ticket is stored first.
        for (const [at, writer] of writers.entries())
          writer.send(publishOf(`t/${round}`, String(at), (at + Number(round)) % 3 ? 1 : 2, Number(round), retain));
        await world.runUntil(() => writers.every(({ packets }) => packets.length === Number(round)), 1_000);
      }
      const reader = await connect(nodes[1], "reader");
      await reader.subscribe("t/+", 0);
      const last: (string | undefined)[] = [];
      for (const round of rounds.toSorted()) last.push((await stored(`t/${round}`)).at(-1));
      expect(await reader.receiveAll()).toEqual(last);

      await world.run(varve.admin.deleteTopics(["mqtt"]));
      await world.runFor(500);
      await (await connect(nodes[0], "writer")).publish("t/new", "new", 1, retain);
      const later = await connect(nodes[2], "later");
      await later.subscribe("t/+", 0);
      expect(await later.receiveAll()).toEqual(["new"]);
    }));

  test("is not sent again to a session that reconnects partway through them", () =>
    onOneNode(async ({ connect }, node) => {
      const writer = await connect(node, "writer");
      for (const number of numbers(0, 4)) await writer.publish(`t/${number}`, number, 2, { retain: true });
      const options = { ...persistent, properties: { ...persistent.properties, receiveMaximum: 1 } };
      const received: string[] = [];
      for (let count = 0; count < 3; count += 1) {
        const reader = await connect(node, "reader", options);
        const subscriptions = ["t/0", "t/+"].map((topic) => ({ topic, qos: 2 as const }));
        if (count === 0) reader.send({ cmd: "subscribe", messageId: 1, subscriptions });
        if (count === 0) await reader.next("suback");
        const { messageId = 0, payload } = await reader.next("publish");
        received.push(String(payload));
        reader.send({ cmd: "pubrec", messageId });
        await reader.next("pubrel");
        reader.send({ cmd: "pubcomp", messageId });
        await reader.disconnect();
      }
      received.push(...(await (await connect(node, "reader", options)).receiveAll()));
      expect(received).toEqual(["0", "0", "1", "2", "3"]);
    }));
});

describe("a will", () => {
  test("follows its delay, and is dropped by DISCONNECT or by a return in time", () =>
    onThreeNodes(async ({ connect, world, stored }, leader, other) => {
      await (await connect(leader, "polite", willOf("polite"))).disconnect();
      (await connect(leader, "asks", willOf("asks"))).send({ cmd: "disconnect", reasonCode: 4 });
      for (const id of ["returns", "stays away"])
        (await connect(leader, id, { ...persistent, ...willOf(id, 5) })).socket.destroy();
      await world.runFor(4_000);
      expect(await stored("stays away")).toEqual([]);
      await connect(other, "returns", persistent);
      await world.runFor(5_000);
      const wills = [await stored("polite"), await stored("asks"), await stored("returns"), await stored("stays away")];
      expect(wills).toEqual([[], ["offline"], [], ["offline"]]);
    }));

  test("is not published again by a node that returns from fencing", () =>
    onThreeNodes(async ({ connect, world, stored, awaitHealthy }, leader, frozen) => {
      const first = await connect(frozen, "device", { will: { ...willOf("state").will!, retain: false } });
      frozen.node.pause(12_000);
      await (await connect(leader, "device", willOf("state"))).publish("state", "online", 1, { retain: true });
      await first.closed();
      await awaitHealthy();
      await world.runFor(3_000);
      expect(await stored("state")).toEqual(["offline", "online"]);
    }));

  test("stays before the successor's messages when its node freezes while it publishes it", () =>
    onThreeNodes(async ({ connect, world, stored, awaitHealthy, byLeadership }) => {
      const [leader, frozen] = byLeadership("mqtt");
      const first = await connect(frozen, "device", willOf("state"));
      const { write } = OnceWriter.prototype;
      const [ticketed, thawed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      let late: ReturnType<typeof write> | undefined;
      const spy = vi.spyOn(OnceWriter.prototype, "write");
      onTestFinished(() => spy.mockRestore());
      spy.mockImplementationOnce(function (this: OnceWriter, caller, message, options) {
        const store: typeof options.store = async (ticket) => {
          ticketed.resolve(await options.store(ticket));
          await thawed.promise;
        };
        late = write.call(this, caller, message, { ...options, store });
        return late;
      });
      first.socket.destroy();
      await world.run(ticketed.promise);
      frozen.node.pause(12_000);
      await (await connect(leader, "device", willOf("state"))).publish("state", "online", 1, { retain: true });
      await awaitHealthy();
      thawed.resolve();
      expect(await world.run(late!)).toBeUndefined();
      expect(await stored("state")).toEqual(["offline", "online"]);
    }));

  test("precedes the successor's messages, also when its node is killed", () =>
    onThreeNodes(async ({ connect, world, stored }, leader, other, third) => {
      const online = async (server: SupervisedServer) => {
        const client = await connect(server, "device", willOf("state"));
        await client.publish("state", "online", 1, { retain: true });
      };
      await online(leader);
      await online(other);
      await connect(other, "gone", willOf("gone"));
      other.kill("process", 30_000);
      await online(third);
      await world.runFor(3_000);
      expect(await stored("state")).toEqual(["online", "offline", "online", "offline", "online"]);
      expect(await stored("gone")).toEqual(["offline"]);
      const reader = await connect(leader, "reader");
      await reader.subscribe("state", 1);
      expect(await reader.receiveAll()).toEqual(["online"]);
    }));
});
