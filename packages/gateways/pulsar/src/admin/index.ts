// The Pulsar gateway with its admin API and HTTP lookups. A node loads this only if it has `pulsar.http.listener`.

import type { StartProtocol } from "@varve/gateway";
import { serveHttp } from "@varve/listener";
import { pulsarNodeOf, serveBinary } from "../server.ts";
import { Namespaces } from "./namespaces.ts";
import { adminService } from "./service.ts";

export const start: StartProtocol = (context) => {
  const namespaces = new Namespaces(context);
  const node = pulsarNodeOf(context, (namespace, signal) => namespaces.policiesOf(namespace, signal));
  const [binary, http] = [
    serveBinary(node),
    serveHttp(adminService(context, node, namespaces), context.gateway.memory),
  ];
  const serverOf = (listenerName: string) => (listenerName === "http" ? http : binary);
  return {
    tls: "first",
    listening: (address, listenerName) => serverOf(listenerName).listening?.(address, listenerName),
    accept: (connection) => serverOf(connection.listenerName).accept(connection),
    close: async (signal) => void (await Promise.all([binary.close(signal), http.close(signal)])),
  };
};
