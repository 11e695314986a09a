// The connections and subscriptions of STOMP, ZeroMQ and Pulsar clients, all on node 1.

import { nodeClock, nodeTcp } from "@varve/runtime/node";
import { type Fields, types } from "../../../../packages/gateways/pulsar/test/connection.ts";
import { expectFrame, PulsarClient, subscriptionTypes } from "../../../../packages/gateways/pulsar/test/driver.ts";
import { stomp } from "../../../../packages/gateways/stomp/test/driver.ts";
import { zeromq } from "../../../../packages/gateways/zeromq/test/driver.ts";
import type { Driver, RawClient } from "../../../support/protocols/raw-client.ts";
import { each, type Kind, numbers } from "./kind.ts";
import { realTime, wireTo } from "./raw-connection.ts";
import { auth } from "./small-cluster.ts";

const remedy = "close unused connections and subscriptions";
const subscriptionsPerConnection = 100;

/** One connection for each addition. The entities are its subscriptions, or else the connection itself. */
function rawKind(
  name: string,
  driver: Driver,
  subscribe?: (client: RawClient, name: string, isLarge: boolean) => Promise<void>,
): Kind {
  return {
    name,
    remedy,
    protocols: [driver.protocol],
    async open(cluster, isLarge) {
      const clients: RawClient[] = [];
      return {
        entities: subscribe === undefined ? 1 : subscriptionsPerConnection,
        depth: 16,
        async add(name) {
          const client = driver.create(realTime);
          clients.push(client);
          wireTo(client, cluster.portsOf(1)[driver.protocol]!);
          await client.logIn({ user: auth.username, password: auth.password, isSubscriber: true });
          if (subscribe !== undefined)
            await Promise.all(
              numbers(subscriptionsPerConnection).map((at) => subscribe(client, `${at}${name}`, isLarge)),
            );
          if (!client.isLoggedIn || client.isRejected) throw new Error(`rejected or closed: ${client.errors}`);
        },
        verify: async () => void (await cluster.retry(() => cluster.varve.admin.listTopics())),
        free: async () => clients.forEach((client) => void client.wire.destroy()),
      };
    },
  };
}

export const stompConnections = rawKind("STOMP connections", stomp);
export const stompTopicSubscriptions = rawKind("STOMP subscriptions to topics", stomp, (client, name) =>
  client.subscribe(`a/${name}/b`),
);
export const stompQueueSubscriptions = rawKind("STOMP subscriptions to a queue", stomp, (client) =>
  client.consumeQueue!("jobs"),
);
export const zeromqConnections = rawKind("ZeroMQ connections", zeromq);
export const zeromqSubscriptions = rawKind("ZeroMQ subscriptions", zeromq, (client, name, isLarge) =>
  client.subscribe(`a/${name}${isLarge ? "/level".repeat(20) : "/b"}`),
);

/** As `rawKind`, with producers or consumers of one topic. */
function pulsarKind(
  name: string,
  endpoint?: { readonly request: number; readonly response: number; fieldsOf(id: number, name: string): Fields },
): Kind {
  return {
    name,
    remedy,
    protocols: ["pulsar"],
    async open(cluster) {
      const client = new PulsarClient({ clock: nodeClock, tcp: nodeTcp }, `127.0.0.1:${cluster.portsOf(1).pulsar}`);
      return {
        entities: endpoint === undefined ? 1 : subscriptionsPerConnection,
        depth: 8,
        async add(name) {
          const connection = await client.connect();
          if (endpoint === undefined) return;
          await each(numbers(subscriptionsPerConnection), 1, async (id) => {
            connection.send(endpoint.request, {
              1: "persistent://public/default/orders",
              ...endpoint.fieldsOf(id, name),
            });
            await expectFrame(connection, endpoint.response);
            if (endpoint.request === types.subscribe) connection.send(types.flow, { 1: id, 2: 1_000 });
          });
        },
        verify: async () => void (await cluster.retry(() => cluster.varve.admin.listTopics())),
        free: async () => client.destroy(),
      };
    },
  };
}

const subscribing = { request: types.subscribe, response: types.success };

export const pulsarConnections = pulsarKind("Pulsar connections");
export const pulsarProducers = pulsarKind("Pulsar producers", {
  request: types.producer,
  response: types.producerSuccess,
  fieldsOf: (id) => ({ 2: id, 3: id }),
});
export const pulsarConsumers = pulsarKind("Pulsar consumers", {
  ...subscribing,
  fieldsOf: (id) => ({ 2: "billing", 3: subscriptionTypes.shared, 4: id, 5: id }),
});
/** A reader's subscription is its own, and is not durable. */
export const pulsarReaders = pulsarKind("Pulsar readers", {
  ...subscribing,
  fieldsOf: (id, name) => ({ 2: `${id}${name}`, 3: subscriptionTypes.exclusive, 4: id, 5: id, 8: 0 }),
});
