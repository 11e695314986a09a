// The connections, subscriptions and retained messages of MQTT clients.

import { expect } from "vitest";
import { MqttClient } from "../../../../packages/gateways/mqtt/test/driver.ts";
import { each, type Kind, numbers } from "./kind.ts";
import { realTime, wireTo } from "./raw-connection.ts";
import type { SmallCluster } from "./small-cluster.ts";

/** A name decides which of the running nodes its client connects to. */
async function logIn({ nodeIds, supervisor, portsOf }: SmallCluster, name: string): Promise<MqttClient> {
  const client = new MqttClient(realTime, 5);
  const running = nodeIds.filter((nodeId) => supervisor.stateOf(nodeId).kind === "serving");
  wireTo(client, portsOf(running[Number.parseInt(name.slice(0, 4), 16) % running.length]!).mqtt!);
  if (await client.logIn({ clientId: name })) return client;
  client.wire.destroy();
  throw new Error(`no login: ${client.errors}`);
}

function throwIfRejected(client: MqttClient): void {
  if (!client.isRejected) return;
  client.wire.destroy();
  throw new Error(`rejected or closed: ${[...new Set(client.errors)]}`);
}

/** One connection for each addition. The entities are its subscriptions, or else the connection itself. */
function clientKind(name: string, filtersOf: (name: string, isLarge: boolean) => string[]): Kind {
  return {
    name,
    remedy: "close unused connections and subscriptions",
    async open(cluster, isLarge) {
      const clients = new Map<string, MqttClient>();
      async function add(name: string): Promise<void> {
        const client = await logIn(cluster, name);
        for (const filter of filtersOf(name, isLarge)) if (!client.isRejected) await client.subscribe(filter);
        throwIfRejected(client);
        clients.set(name, client);
      }
      return {
        entities: Math.max(1, filtersOf("", isLarge).length),
        depth: 32,
        add,
        // The budget keeps no space for the clients of a killed node, but they must get back in once it has returned.
        async verify() {
          if (cluster.nodeIds.some((nodeId) => cluster.supervisor.stateOf(nodeId).kind !== "serving")) return;
          await each([...clients], 32, async ([name, { isClosed }]) => isClosed && cluster.retry(() => add(name)));
        },
        async makeWay() {
          for (const [name, client] of [...clients].slice(0, clients.size / 20)) {
            client.wire.destroy();
            clients.delete(name);
          }
        },
        free: async () => clients.forEach((client) => void client.wire.destroy()),
      };
    },
  };
}

export const connections = clientKind("MQTT connections", () => []);
export const subscriptions = clientKind("MQTT subscriptions", (name, isLarge) =>
  isLarge
    ? numbers(4).map((at) => `${name}/${at}${"/level".repeat(60)}`)
    : numbers(100).map((at) => `a/${at}${name}/b`),
);

const messagesPerAddition = 100;

export const retainedMessages: Kind = {
  name: "retained messages",
  remedy: "retained messages",
  async open(cluster, isLarge) {
    const subjectsOf = (name: string) =>
      numbers(messagesPerAddition).map((at) => `${name}/${at}`.padEnd(isLarge ? 900 : 0, "x"));
    async function publish(name: string, payload: string): Promise<void> {
      const client = await logIn(cluster, name);
      for (const subject of subjectsOf(name)) client.publish(subject, payload, { isRetained: true });
      await realTime.until(() => client.acks + client.errors.length === messagesPerAddition || client.isClosed);
      // A rejected addition is not freed later, so it must leave nothing. An empty payload deletes a message.
      const isPartial = payload !== "" && client.errors.length > 0 && client.acks > 0;
      if (isPartial) await publish(name, "");
      throwIfRejected(client);
      client.wire.destroy();
    }
    async function read(name: string): Promise<number> {
      const client = await logIn(cluster, name);
      await client.subscribe(`${name}/#`);
      await realTime.until(() => client.messages.length === messagesPerAddition || client.isRejected);
      throwIfRejected(client);
      client.wire.destroy();
      return client.messages.length;
    }
    return {
      entities: messagesPerAddition,
      depth: 4,
      add: (name) => publish(name, "v"),
      verify: (names) =>
        each(names, 8, async (name) => expect(await cluster.retry(() => read(name))).toBe(messagesPerAddition)),
      free: (names) => each(names, 4, (name) => cluster.retry(() => publish(name, ""))),
    };
  },
};
