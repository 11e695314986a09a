// Assembles a node's Pulsar gateway, and serves the binary protocol with it.

import type { ProtocolContext } from "@varve/gateway";
import type { ProtocolServer } from "@varve/listener";
import { connectionMemory } from "@varve/runtime";
import { Subscriptions, subscriptionsTable } from "./consuming/subscriptions.ts";
import { serveLeaderCalls } from "./leader-calls.ts";
import { Lookup } from "./lookup.ts";
import type { PulsarNode } from "./node.ts";
import { Producers } from "./producing/producers.ts";
import { TopicEpochs, topicEpochsTable } from "./producing/topic-epochs.ts";
import { Schemas, schemasTable } from "./schemas.ts";
import { PulsarSession } from "./session.ts";
import { type NamespaceConfig, Topics } from "./topics.ts";

/** The memory that a Pulsar session takes beyond the listener's estimate for a connection. */
const sessionBytes = { heap: 4_000, native: 0 };

export function pulsarNodeOf(context: ProtocolContext, namespaceConfig?: NamespaceConfig): PulsarNode {
  const { gateway, broker, catalog, version } = context;
  const named = gateway.named(catalog);
  return {
    gateway,
    broker,
    catalog,
    server: `Varve/${version}`,
    sendsBatches: context.config["pulsar.shared.batches"],
    topics: new Topics(gateway, broker, namespaceConfig),
    lookup: new Lookup(context),
    schemas: new Schemas(named.table(schemasTable), gateway.ports.clock),
    producers: new Producers(gateway, new TopicEpochs(named.table(topicEpochsTable))),
    subscriptions: new Subscriptions(named.registry("pulsar", subscriptionsTable)),
  };
}

export function serveBinary(node: PulsarNode): ProtocolServer {
  const leaderCalls = serveLeaderCalls(node);
  const queues = node.producers.serveQueues(node.gateway, node.broker);
  const sessions = new Set<PulsarSession>();
  node.gateway.memory.add(
    "gateways",
    connectionMemory("Pulsar", () => sessions.size, sessionBytes),
  );
  return {
    tls: "first",
    listening: (address, listenerName) => node.lookup.advertise(address, listenerName === "external"),
    accept: (connection) => new PulsarSession(node, connection, sessions),
    async close() {
      leaderCalls[Symbol.dispose]();
      queues[Symbol.dispose]();
      node.lookup.close();
    },
  };
}
