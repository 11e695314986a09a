// Proxies a real loopback port per node into the simulated network, so that external clients also
// see network partitions, pauses and crashes.

import type {
  ConnectionOwner,
  ConnectOptions,
  IncomingConnection,
  IncomingStream,
  ListenOptions,
  MessageConnection,
  MessageListener,
  MessageNetwork,
  OutgoingStream,
  StreamEvents,
  TcpNetwork,
} from "@varve/runtime";
import type { TcpGateway } from "./tcp-gateway.ts";

const closeGraceMs = 0;

/**
 * Returns the simulated address for the HTTP/1.1 connections to a gRPC port. The simulated network cannot share a
 * port between the two, so HTTP/1.1 gets one that is otherwise unused.
 */
const http1AddressOf = (address: string): string => address.replace(/\d+$/, "1");

export class Gateway {
  readonly #outside: MessageNetwork;
  readonly #inside: MessageNetwork;
  readonly #tcp: TcpGateway;
  /** Real listeners, keyed by the simulated address that they forward to. */
  readonly #proxies = new Map<string, MessageListener>();

  /**
   * Creates a proxy from real loopback ports into the simulated network.
   * @param outside the real network.
   * @param inside the simulated network of a host that outlives the gateway.
   * @param tcp forwards the connections that speak HTTP/1.1.
   */
  constructor(outside: MessageNetwork, inside: MessageNetwork, tcp: TcpGateway) {
    this.#tcp = tcp;
    this.#outside = outside;
    this.#inside = inside;
  }

  /** Wraps a node's network so that each listener on `addresses` also gets, and reports, a real address. */
  networkOf(network: MessageNetwork, tcp: TcpNetwork, addresses: readonly string[]): MessageNetwork {
    return {
      connect: (to: string, options: ConnectOptions) => network.connect(to, options),
      listen: async (options, accept) => {
        const listener = await network.listen(options, accept);
        if (!addresses.includes(options.address)) return listener;
        const proxy = this.#proxies.get(options.address) ?? (await this.#open(options));
        const http1 = options.onHttp1 && (await tcp.listen(http1AddressOf(options.address), options.onHttp1));
        const close = (graceMs: number) => {
          http1?.close();
          return listener.close(graceMs);
        };
        return { address: proxy.address, close };
      },
    };
  }

  async close(): Promise<void> {
    await Promise.all([...this.#proxies.values()].map((proxy) => proxy.close(closeGraceMs)));
  }

  /**
   * Opens the real listener for a simulated address. It stays open while its node is down, so the port survives
   * restarts.
   */
  async #open(options: ListenOptions): Promise<MessageListener> {
    // One simulated connection per external connection, because a login belongs to its connection.
    const links = new Map<IncomingConnection, MessageConnection>();
    const onConnection = (connection: IncomingConnection): ConnectionOwner => {
      const link = this.#inside.connect(options.address, { messageBytesMax: options.messageBytesMax });
      links.set(connection, link);
      const closed = (): void => {
        links.delete(connection);
        void link.close();
      };
      return { isAuthenticated: true, closed };
    };
    const onHttp1: ListenOptions["onHttp1"] =
      options.onHttp1 && ((client) => this.#tcp.forward(client, http1AddressOf(options.address)));
    const proxy = await this.#outside.listen({ ...options, address: "127.0.0.1:0", onConnection, onHttp1 }, (stream) =>
      this.#forward(stream, links.get(stream.connection)!),
    );
    this.#proxies.set(options.address, proxy);
    return proxy;
  }

  #forward(incoming: IncomingStream, link: MessageConnection): StreamEvents {
    const responses: StreamEvents = {
      message: (bytes) => {
        if (!incoming.write(bytes)) outgoing.pause();
      },
      room: () => incoming.resume(),
      // `closed` follows and forwards the status.
      ended: () => {},
      closed: (status) => incoming.finish(status),
    };
    const outgoing: OutgoingStream = link.open(incoming.method, responses, incoming.authorization);
    return {
      message: (bytes) => {
        if (!outgoing.write(bytes)) incoming.pause();
      },
      room: () => outgoing.resume(),
      ended: () => outgoing.end(),
      closed: () => outgoing.cancel(),
    };
  }
}
