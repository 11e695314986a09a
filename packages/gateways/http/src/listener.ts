// Opens the HTTP gateway's port, with or without TLS, and drains it on shutdown.

import { setMaxListeners } from "node:events";
import type { AddressInfo } from "node:net";
import { ClusterError } from "@varve/model";
import { splitAddress } from "@varve/runtime";
import { BrowserLogins } from "./access/browser-logins.ts";
import { StreamTickets } from "./access/stream-tickets.ts";
import { createApp } from "./app.ts";
import { Connections } from "./connections.ts";
import { httpMemoryBytesMax } from "./limits.ts";
import { MemoryBudget } from "./memory-budget.ts";
import type { HttpGatewayOptions } from "./options.ts";
import { serveProtocolSockets } from "./streams/protocol-sockets.ts";

export interface HttpGateway {
  /** The address that the gateway listens on, as `host:port` with the real port. */
  readonly address: string;
  /** Stops accepting, ends streams, and finishes the requests in flight for at most `graceMs`. */
  drain(graceMs: number): Promise<void>;
}

/**
 * Starts the HTTP gateway's listener.
 * @throws if the address is in use.
 */
export async function serveGateway(options: HttpGatewayOptions): Promise<HttpGateway> {
  const { gateway, address } = options;
  const draining = new AbortController();
  setMaxListeners(0, draining.signal);
  const connections = new Connections(options);
  connections.chargeTo(gateway.memory);
  const logins = new BrowserLogins(gateway.ports);
  const tickets = new StreamTickets(gateway.ports);
  const memory = new MemoryBudget(gateway.memory.allowance(httpMemoryBytesMax), gateway.ports.clock);
  const app = await createApp({ options, gateway, connections, logins, tickets, memory, draining: draining.signal });
  const { server } = app;
  const sockets = connections.attach(server);
  serveProtocolSockets(server, options, connections);
  const port = await sockets.listen(splitAddress(address));
  const bound = `${address.slice(0, address.lastIndexOf(":"))}:${(port.address() as AddressInfo).port}`;
  gateway.ports.logger.info("HTTP gateway started", { url: `${options.tls ? "https" : "http"}://${bound}` });

  let closed: Promise<unknown> | undefined;
  return {
    address: bound,
    async drain(graceMs) {
      if (graceMs === 0) connections.destroyAll();
      closed ??= new Promise((resolve) => {
        port.close(resolve);
        connections.drain();
        draining.abort(new ClusterError("BROKER_NOT_AVAILABLE", "this node is shutting down"));
      }).then(() => {
        logins.close();
        return app.close();
      });
      const timer = setTimeout(() => connections.destroyAll(), graceMs);
      await closed;
      clearTimeout(timer);
    },
  };
}
