// A broker's endpoint for the gateways' clients. It binds no port: streams arrive from this process,
// or from other nodes through the cluster listener. See docs/decisions/0025-gateway.md.

import { ClusterError, failureOf, type NodeId, relayListener } from "@varve/model";
import {
  formatAddress,
  type IncomingConnection,
  type IncomingStream,
  type ListenOptions,
  type MessageNetwork,
  type StreamEvents,
  type StreamStatus,
} from "@varve/runtime";
import type { Gate, Gatekeeper } from "@varve/security";
import { decodeRelayHeader, relayMethod } from "./header.ts";

type Accept = (stream: IncomingStream) => StreamEvents | StreamStatus;

export class RelayEndpoint {
  readonly clusterId: string;
  readonly nodeId: NodeId;
  /** The gRPC server, while it listens. */
  #server: { readonly options: ListenOptions; readonly accept: Accept } | undefined;
  /** The connections from other nodes that have carried a gateway client's stream, each with its close callback. */
  readonly #connections = new Map<IncomingConnection, () => void>();

  constructor({ clusterId, nodeId }: { readonly clusterId: string; readonly nodeId: NodeId }) {
    this.clusterId = clusterId;
    this.nodeId = nodeId;
  }

  get isServing(): boolean {
    return this.#server !== undefined;
  }

  /**
   * Wraps a network so that a gRPC server which listens on the address `relayListener` gets this endpoint's
   * streams, instead of binding a port.
   */
  clientNetwork(network: MessageNetwork): MessageNetwork {
    return {
      connect: (address, options) => network.connect(address, options),
      listen: async (options, accept) => {
        if (options.address !== relayListener) return network.listen(options, accept);
        this.#server = { options, accept };
        return { address: relayListener, close: async () => this.#close() };
      },
    };
  }

  /**
   * Wraps a network so that the cluster listener also accepts the streams of other nodes' gateway clients. Its TLS
   * admits only nodes.
   */
  clusterNetwork(network: MessageNetwork): MessageNetwork {
    return {
      connect: (address, options) => network.connect(address, options),
      listen: (options, accept) =>
        network.listen(
          {
            ...options,
            methods: [...options.methods, relayMethod],
            bulkMethods: [...options.bulkMethods, relayMethod],
            onConnection: (connection) => ({ isAuthenticated: true, closed: () => this.disconnected(connection) }),
          },
          (stream) => (stream.method === relayMethod ? this.accept(stream) : accept(stream)),
        ),
    };
  }

  /** Hands a gateway client's stream to the broker's gRPC server. */
  accept(stream: IncomingStream): StreamEvents | StreamStatus {
    const { connection, peer, authorization } = stream;
    if (this.#server === undefined)
      return { status: "UNAVAILABLE", message: `node ${this.nodeId} is not serving clients` };
    const { options, accept } = this.#server;
    const method = this.#methodOf(authorization, options.methods);
    if (typeof method !== "string") return method;
    if (!this.#connections.has(connection)) {
      const owner = options.onConnection?.(connection);
      this.#connections.set(connection, () => owner?.closed());
    }
    return accept({
      method,
      peer,
      connection,
      authorization,
      write: (message) => stream.write(message),
      pause: () => stream.pause(),
      resume: () => stream.resume(),
      finish: (status) => stream.finish(status),
    });
  }

  disconnected(connection: IncomingConnection): void {
    this.#connections.get(connection)?.();
    this.#connections.delete(connection);
  }

  #methodOf(authorization: string | undefined, methods: readonly string[]): string | StreamStatus {
    try {
      const { clusterId, nodeId, method } = decodeRelayHeader(authorization);
      if (clusterId !== this.clusterId || nodeId !== this.nodeId) {
        return {
          status: "UNAVAILABLE",
          message: `this is node ${this.nodeId} of cluster ${this.clusterId}, not the expected broker`,
        };
      }
      return methods.includes(method)
        ? method
        : { status: "UNIMPLEMENTED", message: `unknown method ${method.slice(0, 100)}` };
    } catch (error) {
      return { status: "INVALID_ARGUMENT", message: failureOf(error).message };
    }
  }

  #close(): void {
    this.#server = undefined;
    for (const connection of [...this.#connections.keys()]) connection.close();
  }
}

/** Logs a connection in as the principal of its first stream. Only for a `RelayEndpoint`, which no client can reach. */
export function relayGatekeeper<Services>(gatekeeper: Gatekeeper<Services>): Gatekeeper<Services> {
  return {
    accept({ isTls }, drop) {
      let gate: Gate<Services> | undefined;
      const session = (authorization?: string) => {
        if (gate === undefined) {
          const relayed = decodeRelayHeader(authorization).principal;
          const address = formatAddress(relayed.host, 0);
          gate = gatekeeper.accept(
            { protocol: relayed.protocol, address, isTls, certificate: undefined, relayed },
            drop,
          );
        }
        return gate.implicitSession();
      };
      return {
        mechanisms: [],
        isAuthenticated: true,
        implicitSession: session,
        headerSession: session,
        passwordSession: noLogin,
        tokenSession: noLogin,
        signatureSession: noLogin,
        login: noLogin,
        suspendDeadline: () => () => {},
        close: () => gate?.close(),
      };
    },
  };
}

function noLogin(): never {
  throw new ClusterError("UNSUPPORTED_SASL_MECHANISM", "a relayed connection has no logins");
}
