// Proxies a real loopback port per node into the simulated network, so that external clients also
// see network partitions, pauses and crashes.

import type {
  ConnectOptions,
  IncomingStream,
  ListenOptions,
  MessageConnection,
  MessageListener,
  MessageNetwork,
  OutgoingStream,
  StreamEvents,
} from "@varve/runtime";

const closeGraceMs = 0;

/** The simulated connection that carries one external connection's streams. */
interface Link {
  readonly connection: MessageConnection;
  streams: number;
}

export class Gateway {
  readonly #outside: MessageNetwork;
  readonly #inside: MessageNetwork;
  /** Real listeners, keyed by the simulated address that they forward to. */
  readonly #proxies = new Map<string, MessageListener>();

  /**
   * @param outside the real network.
   * @param inside the simulated network of a host that outlives the gateway.
   */
  constructor(outside: MessageNetwork, inside: MessageNetwork) {
    this.#outside = outside;
    this.#inside = inside;
  }

  /** Wraps a node's network so that a listener on `address` also gets, and reports, a real address. */
  networkOf(network: MessageNetwork, address: string): MessageNetwork {
    return {
      connect: (to: string, options: ConnectOptions) => network.connect(to, options),
      listen: async (options, accept) => {
        const listener = await network.listen(options, accept);
        if (options.address !== address) return listener;
        const proxy = this.#proxies.get(address) ?? (await this.#open(options));
        return { address: proxy.address, close: (graceMs) => listener.close(graceMs) };
      },
    };
  }

  async close(): Promise<void> {
    await Promise.all([...this.#proxies.values()].map((proxy) => proxy.close(closeGraceMs)));
  }

  /** The listener stays open while its node is down, so the port survives restarts. */
  async #open(options: ListenOptions): Promise<MessageListener> {
    const links = new Map<string, Link>();
    const proxy = await this.#outside.listen({ ...options, address: "127.0.0.1:0" }, (stream) => this.#forward(stream, options, links));
    this.#proxies.set(options.address, proxy);
    return proxy;
  }

  #forward(incoming: IncomingStream, { address, messageBytesMax }: ListenOptions, links: Map<string, Link>): StreamEvents {
    const { peer } = incoming;
    const link = links.get(peer) ?? { connection: this.#inside.connect(address, { messageBytesMax }), streams: 0 };
    links.set(peer, link);
    link.streams += 1;
    const outgoing: OutgoingStream = link.connection.open(incoming.method, {
      message: (bytes) => {
        if (!incoming.write(bytes)) outgoing.pause();
      },
      room: () => incoming.resume(),
      // `closed` follows and forwards the status.
      ended: () => {},
      closed: (status) => {
        incoming.finish(status);
        link.streams -= 1;
        if (link.streams > 0) return;
        links.delete(peer);
        void link.connection.close();
      },
    });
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
