// Apache Pulsar's binary protocol. Manual: docs/pulsar.md.

import type { StartProtocol } from "@varve/gateway";
import { Subscriptions, subscriptionsTable } from "./consuming/subscriptions.ts";
import { Lookup } from "./lookup.ts";
import type { PulsarNode } from "./node.ts";
import { Producers } from "./producing/producers.ts";
import { Schemas, schemasTable } from "./schemas.ts";
import { PulsarSession } from "./session.ts";
import { Topics } from "./topics.ts";

export const start: StartProtocol = (context) => {
  const { gateway, broker, catalog, version } = context;
  const named = gateway.named(catalog);
  const node: PulsarNode = {
    gateway,
    broker,
    server: `Varve/${version}`,
    sendsBatches: context.config["pulsar.shared.batches"],
    topics: new Topics(gateway, broker),
    lookup: new Lookup(context),
    schemas: new Schemas(named.table(schemasTable), gateway.ports.clock),
    producers: new Producers(gateway),
    subscriptions: new Subscriptions(named.registry("pulsar", subscriptionsTable)),
  };
  return {
    tls: "first",
    listening: (address, listenerName) => node.lookup.advertise(address, listenerName === "external"),
    accept: (connection) => new PulsarSession(node, connection),
    close: async () => node.lookup.close(),
  };
};
