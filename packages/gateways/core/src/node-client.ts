// The SDK client with which a node acts for all its callers. The node checks their ACLs and quotas itself.

import { ClusterError, type Varve } from "@varve/client";
import { gatewayNodePrincipal, type Principal } from "@varve/security";

export class NodeClient {
  readonly #connect: (principal: Principal, signal: AbortSignal) => Promise<Varve>;
  readonly #closing = new AbortController();
  #connecting: Promise<Varve> | undefined;
  #connected: Varve | undefined;

  constructor(connect: (principal: Principal, signal: AbortSignal) => Promise<Varve>) {
    this.#connect = connect;
  }

  /** The node's SDK client, from when `client()` has resolved until `close`. */
  get connected(): Varve | undefined {
    return this.#connected;
  }

  /** Aborts when the node shuts down. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * Returns the SDK client that acts as this node, and connects it if needed. Never close it.
   * @throws as `connect`
   */
  async client(): Promise<Varve> {
    const { signal } = this;
    signal.throwIfAborted();
    this.#connecting ??= this.#connect(gatewayNodePrincipal(), signal).catch((error) => {
      this.#connecting = undefined;
      throw error;
    });
    const varve = await this.#connecting;
    signal.throwIfAborted();
    this.#connected = varve;
    return varve;
  }

  /** Closes the node's SDK client. Unacknowledged records fail. */
  async close(): Promise<void> {
    const { signal } = this;
    this.#closing.abort(shuttingDown());
    this.#connected = undefined;
    // Each failure has already reached the caller that it concerns.
    await this.#connecting?.then((varve) => varve.close({ signal })).catch(() => {});
  }
}

export function shuttingDown(): ClusterError {
  return new ClusterError("BROKER_NOT_AVAILABLE", "this node is shutting down");
}
