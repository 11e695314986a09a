// Adds a client's TLS options and login to every connection of a network.

import type { ClientTls, Clock, MessageConnection, MessageNetwork } from "@varve/runtime";
import type { LoginOptions } from "./login-call.ts";
import { SessionStream, type SessionStreamHost } from "./session-stream.ts";
import { type BrokerLogin, TokenSource } from "./token-source.ts";

export interface SecureNetworkOptions {
  readonly clock: Clock;
  readonly tls: ClientTls | undefined;
  readonly login: LoginOptions | undefined;
}

/**
 * The most broker addresses whose logins are remembered. Beyond this they are forgotten, since brokers may change
 * addresses.
 */
const addressesMax = 1_000;

/**
 * Wraps a network with TLS and logins. One of its streams ends with UNAUTHENTICATED only if its requests without a
 * response were not executed.
 */
export function secureNetwork(network: MessageNetwork, { clock, tls, login }: SecureNetworkOptions): MessageNetwork {
  const logins = new Map<string, BrokerLogin>();
  return {
    listen: (options, accept) => network.listen(options, accept),
    connect(address, options): MessageConnection {
      if (logins.size > addressesMax) logins.clear();
      const shared = logins.get(address) ?? {};
      logins.set(address, shared);
      const connection = network.connect(address, { ...options, tls });
      const host: SessionStreamHost = {
        connection,
        clock,
        tokens: login && new TokenSource(connection, login, shared),
        waiting: new Set(),
      };
      let isClosed = false;
      return {
        address,
        get receivedBytes() {
          return connection.receivedBytes ?? 0;
        },
        open: (method, events) =>
          isClosed ? connection.open(method, events) : new SessionStream(host, method, events),
        close() {
          isClosed = true;
          for (const stream of [...host.waiting]) stream.cancel();
          host.tokens?.close();
          return connection.close();
        },
      };
    },
  };
}
