// Lets one incarnation of a test node connect to real servers, as a mirror of a Kafka cluster does.
// Connections to the other nodes stay in the simulated network.

import { anySignal, type TcpNetwork, type TcpSocket } from "@varve/runtime";
import { nodeTcp } from "@varve/runtime/node";

export class OutboundTcp implements TcpNetwork {
  readonly listen: TcpNetwork["listen"];
  readonly #inside: TcpNetwork;
  readonly #isReal: (address: string) => boolean;
  readonly #ended = new AbortController();
  readonly #sockets = new Set<TcpSocket>();

  /**
   * Creates a TCP interface that connects to real servers.
   * @param inside the simulated network, on which the node still listens.
   * @param isReal whether an address is outside the simulated network.
   */
  constructor(inside: TcpNetwork, isReal: (address: string) => boolean) {
    this.#inside = inside;
    this.#isReal = isReal;
    this.listen = inside.listen.bind(inside);
  }

  readonly connect: TcpNetwork["connect"] = async (address, events, signal, tls) => {
    if (!this.#isReal(address)) return this.#inside.connect(address, events, signal, tls);
    const socket = await nodeTcp.connect(address, events, anySignal([signal, this.#ended.signal]), tls);
    if (this.#ended.signal.aborted) socket.destroy();
    else this.#sockets.add(socket);
    return socket;
  };

  /** Closes the real sockets that a killed node leaves open. */
  end(): void {
    this.#ended.abort();
    for (const socket of this.#sockets) socket.destroy();
  }
}
