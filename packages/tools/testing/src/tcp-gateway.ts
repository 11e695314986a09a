// Proxies a real loopback port to each simulated TCP listener of a node, so that third-party clients
// also see network partitions, pauses and crashes.

import type { TcpEvents, TcpListener, TcpNetwork, TcpSocket } from "@varve/runtime";
import { realTimers } from "./real-timers.ts";

/**
 * How long the proxy tries to reach a node before it resets the client, whom the real port has already accepted.
 * After a normal close or a request timeout, kafkajs would retry the same broker.
 */
const connectMsMax = 1_000;

export class TcpGateway {
  readonly #outside: TcpNetwork;
  readonly #inside: TcpNetwork;
  /** The real listeners, by their address. */
  readonly #listeners = new Map<string, TcpListener>();
  /** The simulated address to which each real address forwards. */
  readonly #targets = new Map<string, string>();
  readonly #clients = new Set<TcpSocket>();

  /**
   * Creates a TCP proxy from real loopback ports into the simulated network.
   * @param outside the real network.
   * @param inside the simulated network of a host that outlives the gateway.
   */
  constructor(outside: TcpNetwork, inside: TcpNetwork) {
    this.#outside = outside;
    this.#inside = inside;
  }

  /** Opens a real port that forwards to the simulated address `target`, and returns its address. */
  async open(target: string, address = "127.0.0.1:0"): Promise<string> {
    const listener = await this.#outside.listen(address, (client) => this.forward(client, target));
    this.#listeners.set(listener.address, listener);
    this.#targets.set(listener.address, target);
    return listener.address;
  }

  /** Makes a real port refuse connections, like a dead broker. kafkajs never gives up a broker that accepts them. */
  suspend(address: string): void {
    this.#listeners.get(address)?.close();
    this.#listeners.delete(address);
  }

  async resume(address: string): Promise<void> {
    if (!this.#listeners.has(address)) await this.open(this.#targets.get(address)!, address);
  }

  close(): void {
    for (const address of this.#listeners.keys()) this.suspend(address);
    for (const client of this.#clients) client.destroy();
  }

  /** Connects a real socket to a simulated address. */
  forward(client: TcpSocket, target: string): TcpEvents {
    this.#clients.add(client);
    const brokerEvents: TcpEvents = {
      data: (chunk) => withBroker((broker) => relay(chunk, broker, client)),
      closed: () => withBroker(() => client.end()),
    };
    const timeout = new AbortController();
    realTimers.setTimeout(() => timeout.abort(), connectMsMax).unref();
    const connecting = this.#inside.connect(target, brokerEvents, timeout.signal);
    // Promise callbacks run in order, so events that arrive before the connection keep theirs.
    const withBroker = (action: (broker: TcpSocket) => void): void =>
      void connecting.then(action, () => client.reset());
    client.pause();
    withBroker(() => client.resume());
    return {
      data: (chunk) => withBroker((broker) => relay(chunk, client, broker)),
      closed: () => {
        this.#clients.delete(client);
        withBroker((broker) => broker.end());
      },
    };
  }
}

/** Forwards a chunk between two sockets. It stops reading until the chunk is written, which passes backpressure on. */
function relay(chunk: Uint8Array, from: TcpSocket, to: TcpSocket): void {
  from.pause();
  to.write([chunk], () => from.resume());
}
