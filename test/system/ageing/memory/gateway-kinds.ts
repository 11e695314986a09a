// The state from which gateways derive trees and indexes: absent sessions, queue groups, patterns and bindings.

import { connect, type Socket } from "node:net";
import { type ChannelModel, type ConfirmChannel, connect as connectAmqp } from "amqplib";
import { connectAsync } from "mqtt";
import { expect } from "vitest";
import { each, type Kind, numbers } from "./kind.ts";
import { auth, type SmallCluster } from "./small-cluster.ts";

/** A name decides which of the running nodes its client connects to. */
function portOf(
  { nodeIds, supervisor, portsOf }: SmallCluster,
  protocol: "mqtt" | "nats" | "redis" | "amqp",
  name: string,
) {
  const running = nodeIds.filter((nodeId) => supervisor.stateOf(nodeId).kind === "serving");
  return portsOf(running[Number.parseInt(name.slice(0, 4), 16) % running.length]!)[protocol]!;
}

export const absentSessions: Kind = {
  name: "absent MQTT sessions",
  remedy: "sessions",
  async open(cluster, isLarge) {
    /** @returns whether the session was present. */
    async function visit(name: string, filters: string[]): Promise<boolean> {
      const properties = { sessionExpiryInterval: 864_000 };
      const options = { clientId: name, clean: false, protocolVersion: 5, properties, reconnectPeriod: 0 } as const;
      const client = await connectAsync(`mqtt://127.0.0.1:${portOf(cluster, "mqtt", name)}`, options, false);
      client.on("error", () => {});
      try {
        if (filters.length > 0) await client.subscribeAsync(filters, { qos: 1 });
        return (client as unknown as { connackPacket: { sessionPresent: boolean } }).connackPacket.sessionPresent;
      } finally {
        await client.endAsync();
      }
    }
    return {
      entities: 1,
      depth: 16,
      // A node starts to read for a session within four seconds.
      settleMs: 4_000,
      add: (name) =>
        visit(
          name,
          numbers(isLarge ? 100 : 1).map((at) => `dev/${name}/cmd${at}/+/x`),
        ),
      verify: (names) => each(names, 16, async (name) => expect(await cluster.retry(() => visit(name, []))).toBe(true)),
      settings: { "mqtt.session.expiry.max.ms": "1000" },
    };
  },
};

/** Subscriptions of a text protocol. Each addition has a connection, and sends them all before a PING. */
function subscriberKind(
  name: string,
  protocol: "nats" | "redis",
  greeting: string,
  commandOf: (name: string, at: number, isLarge: boolean) => string,
): Kind {
  const entities = 500;
  return {
    name,
    remedy: "close unused connections and subscriptions",
    protocols: [protocol],
    async open(cluster, isLarge) {
      const sockets = new Map<string, Socket>();
      async function add(name: string): Promise<void> {
        const socket = connect(portOf(cluster, protocol, name), "127.0.0.1");
        const commands = numbers(entities).map((at) => `${commandOf(name, at, isLarge)}\r\n`);
        const { promise, resolve, reject } = Promise.withResolvers<void>();
        let input = "";
        socket.on("error", reject).on("close", () => reject(new Error("the connection closed")));
        socket.on("data", (chunk) => {
          input = input.slice(-1_000) + chunk;
          const error = /^-ERR .*/m.exec(input)?.[0];
          if (error !== undefined) socket.destroy(new Error(error));
          else if (/^pong\r$/im.test(input)) resolve();
          if (input.endsWith("PING\r\n")) socket.write("PONG\r\n");
        });
        socket.write(`${greeting}${commands.join("")}PING\r\n`);
        await promise;
        sockets.set(name, socket);
      }
      async function close(count: number): Promise<void> {
        for (const [name, socket] of [...sockets].slice(0, count)) {
          socket.destroy();
          sockets.delete(name);
        }
      }
      return {
        entities,
        depth: 2,
        add,
        // The budget keeps no space for the clients of a killed node, but they must get back in once it has returned.
        async verify() {
          if (cluster.nodeIds.some((nodeId) => cluster.supervisor.stateOf(nodeId).kind !== "serving")) return;
          await each([...sockets], 2, async ([name, { destroyed }]) => destroyed && cluster.retry(() => add(name)));
        },
        makeWay: () => close(Math.ceil(sockets.size / 10)),
        free: () => close(sockets.size),
      };
    },
  };
}

export const queueGroups = subscriberKind(
  "NATS queue groups",
  "nats",
  'CONNECT {"verbose":false}\r\n',
  (name, at, isLarge) => `SUB jobs.${at}${name}${isLarge ? ".level".repeat(4) : ""} ${at}${name} ${at}`,
);

export const redisPatterns = subscriberKind(
  "Redis patterns",
  "redis",
  "",
  (name, at, isLarge) => `PSUBSCRIBE ${at}${name}:${isLarge ? "[a]".repeat(30) : ""}*`,
);

const bindingsPerAddition = 100;

/** Each addition is an exchange with its bindings to another exchange, which needs no topic as a queue would. */
function bindingKind(
  name: string,
  type: "topic" | "headers",
  bindingOf: (name: string, at: number, isLarge: boolean) => readonly [key: string, table?: object],
): Kind {
  return {
    name,
    remedy: "declarations",
    protocols: ["amqp"],
    async open(cluster, isLarge) {
      /** A failed call closes its channel, so each use has a connection of its own. */
      async function using(name: string, use: (connection: ChannelModel) => Promise<unknown>): Promise<void> {
        const connection = await connectAmqp(
          { hostname: "127.0.0.1", port: portOf(cluster, "amqp", name), ...auth },
          { noDelay: true },
        );
        let cause: Error | undefined;
        connection.on("error", (error) => {
          cause ??= error;
        });
        try {
          await use(connection);
        } catch (error) {
          throw cause ?? error;
        } finally {
          await connection.close().catch(() => {});
        }
      }
      const channelOf = async (connection: ChannelModel): Promise<ConfirmChannel> =>
        (await connection.createConfirmChannel()).on("error", () => {});
      const added = new Set<string>();
      async function add(connection: ChannelModel, name: string): Promise<void> {
        const channel = await channelOf(connection);
        added.add(name);
        await channel.assertExchange(name, type);
        await each(numbers(bindingsPerAddition), 1, (at) =>
          channel.bindExchange("amq.fanout", name, ...bindingOf(name, at, isLarge)),
        );
      }
      const onChannel = (name: string, call: (channel: ConfirmChannel) => Promise<unknown>) =>
        cluster.retry(() => using(name, async (connection) => call(await channelOf(connection))));
      return {
        entities: bindingsPerAddition,
        depth: 16,
        add: (name) => using(name, (connection) => add(connection, name)),
        // A full node would reject the binding if it had lost it.
        verify: (names) =>
          each(names, 8, (name) =>
            onChannel(name, (channel) => channel.bindExchange("amq.fanout", name, ...bindingOf(name, 0, isLarge))),
          ),
        async free(names) {
          if (names.length > 0)
            await each(added, 8, (name) => onChannel(name, (channel) => channel.deleteExchange(name)));
        },
      };
    },
  };
}

export const topicBindings = bindingKind("AMQP topic bindings", "topic", (_, at, isLarge) => [
  isLarge ? `${at}${".w".repeat(120)}` : `tenant${at}.eu.shop.orders.*.item.status.changed.v1.#`,
]);

export const headerBindings = bindingKind("AMQP header bindings", "headers", (_, at, isLarge) => [
  "",
  Object.fromEntries(
    numbers(isLarge ? 50 : 2).map((header) => [`h${at}-${header}`, isLarge ? Buffer.of(1) : `v${at}`]),
  ),
]);
