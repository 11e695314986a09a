// Lets one incarnation of a test node connect to real servers, as a mirror of a Kafka cluster does.

import { anySignal, type TcpNetwork, type TcpSocket } from "@varve/runtime";
import { nodeTcp } from "@varve/runtime/node";

export class OutboundTcp implements TcpNetwork {
  readonly listen: TcpNetwork["listen"];
  readonly #ended = new AbortController();
  readonly #sockets = new Set<TcpSocket>();

  /**
   * Creates a TCP interface that connects to real servers.
   * @param inside the simulated network, on which the node still listens.
   */
  constructor(inside: TcpNetwork) {
    this.listen = inside.listen.bind(inside);
  }

  readonly connect: TcpNetwork["connect"] = async (address, events, signal, tls) => {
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
