// A test node's real HTTP listener. It opens after the node has started, since nodes may boot in
// virtual time, and it keeps its port across restarts.

import type { HttpGateway, HttpGatewayOptions } from "@varve/gateway-http";

export class HttpPort {
  /** Resolves when the test node's previous run has released the HTTP port. */
  closed: Promise<void> = Promise.resolve();
  #options: HttpGatewayOptions | undefined;
  #listener: HttpGateway | undefined;
  #address: string | undefined;

  get url(): string | undefined {
    return this.#address && `http://${this.#address}`;
  }

  /** Stands in for `serveGateway` while the server starts: only records the options, for `open` to listen with. */
  readonly prepare = async (options: HttpGatewayOptions): Promise<HttpGateway> => {
    this.#options = options;
    return { address: options.address, drain: async (graceMs) => this.#listener?.drain(graceMs) };
  };

  async open(): Promise<void> {
    const options = this.#options;
    if (options === undefined) return;
    const { serveGateway } = await import("@varve/gateway-http");
    await this.closed;
    this.#listener = await serveGateway({ ...options, address: this.#address ?? options.address });
    this.#address = this.#listener.address;
    if (this.#options !== options) this.close();
  }

  /** Drops all connections, as the end of a process does. */
  close(): void {
    this.closed = this.#listener?.drain(0) ?? this.closed;
    this.#listener = undefined;
    this.#options = undefined;
  }
}
