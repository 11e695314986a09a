// The network of a gateway's client: it reaches every broker's relay endpoint as one principal.

import type { MetadataImage } from "@varve/metadata";
import { certifiesNode, type NodeId, relayAddress } from "@varve/model";
import type {
  ClientTls,
  Clock,
  ConnectOptions,
  MessageConnection,
  MessageNetwork,
  ServerTls,
  StreamStatus,
} from "@varve/runtime";
import type { Principal } from "@varve/security";
import { callerQuietMs, watchedNetwork } from "@varve/transport-grpc";
import type { RelayEndpoint } from "./endpoint.ts";
import { encodeRelayHeader, relayMethod } from "./header.ts";
import { LocalConnection } from "./local-connection.ts";
import { SpreadConnection } from "./spread-connection.ts";

/**
 * The fraction of a connection's stream limit that a gateway's client uses. A broker may count a stream a little
 * longer than its client does.
 */
const usedStreamsShare = 0.9;

export interface RelayDiallerOptions {
  readonly endpoint: RelayEndpoint;
  readonly network: MessageNetwork;
  readonly clock: Clock;
  /** This node's certificate toward other nodes. */
  readonly tls: ServerTls | undefined;
  /** The setting `connection.streams`. */
  readonly streamsMax: number;
  readonly image: () => MetadataImage;
  /**
   * Whether this node has lost its link to a broker. Calls to such a broker fail at once, so that they do not
   * delay what this node can serve alone.
   */
  readonly isCutOffFrom: (brokerId: NodeId) => boolean;
}

export class RelayDialler {
  readonly #options: RelayDiallerOptions;
  #localConnections = 0;

  constructor(options: RelayDiallerOptions) {
    this.#options = { ...options, network: watchedNetwork(options.network, options.clock, callerQuietMs) };
  }

  /**
   * Returns the network on which a gateway's client reaches every broker as `principal`. Its addresses are those
   * of `relayAddress`.
   */
  networkOf(principal: Principal): MessageNetwork {
    const { endpoint, network, clock, streamsMax } = this.#options;
    return {
      listen: (options, accept) => network.listen(options, accept),
      connect: (address, options) => {
        const nodeId = Number(/\d+/.exec(address)?.[0]);
        const dial = (): MessageConnection =>
          nodeId === endpoint.nodeId
            ? new LocalConnection(endpoint, clock, address, `local:${++this.#localConnections}`)
            : this.#remote(nodeId, options);
        const isShared = principal.isGatewayNode === true || principal.isSharedReader === true;
        const connection = isShared ? new SpreadConnection(dial, Math.ceil(streamsMax * usedStreamsShare)) : dial();
        return {
          address,
          get receivedBytes() {
            return connection.receivedBytes ?? 0;
          },
          open: (method, events) =>
            connection.open(
              relayMethod,
              events,
              encodeRelayHeader({ clusterId: endpoint.clusterId, nodeId, method, principal }),
            ),
          close: () => connection.close(),
        };
      },
    };
  }

  /** Connects to a broker on another node, and follows it if its cluster address changes. */
  #remote(nodeId: NodeId, options: ConnectOptions): MessageConnection {
    const { network, image, clock, isCutOffFrom } = this.#options;
    const connecting = { ...options, isData: true, tls: this.#tlsTo(nodeId) };
    let connection: MessageConnection | undefined;
    let isClosed = false;
    return {
      address: relayAddress(nodeId),
      get receivedBytes() {
        return connection?.receivedBytes ?? 0;
      },
      open(method, events, authorization) {
        const address = image().brokers.get(nodeId)?.clusterAddress;
        if (isClosed || !address || isCutOffFrom(nodeId)) {
          clock.defer(() =>
            events.closed({
              status: isClosed ? "CANCELLED" : "UNAVAILABLE",
              message: `no connection to broker ${nodeId}`,
            }),
          );
          return { write: () => true, pause() {}, resume() {}, end() {}, cancel() {} };
        }
        if (connection?.address !== address) {
          void connection?.close();
          connection = network.connect(address, connecting);
        }
        const relayed = {
          borrowsMessages: events.borrowsMessages,
          message: (bytes: Uint8Array) => events.message(bytes),
          awaitsNothing: () => events.awaitsNothing?.() === true,
          room: () => events.room(),
          ended: () => events.ended(),
          closed: (status: StreamStatus) => events.closed(asClientStatus(status)),
        };
        return connection.open(method, relayed, authorization);
      },
      async close() {
        isClosed = true;
        await connection?.close();
      },
    };
  }

  #tlsTo(nodeId: NodeId): ClientTls | undefined {
    const { tls, endpoint } = this.#options;
    return (
      tls && {
        material: () => tls.material(),
        allowPlaintext: tls.allowPlaintext,
        checkIdentity: ({ uris }) =>
          certifiesNode(uris, nodeId, endpoint.clusterId) ? undefined : `the certificate is not for node ${nodeId}`,
      }
    );
  }
}

/**
 * Converts the status of a failed stream between nodes for a gateway's client. A problem between the nodes is an
 * outage, and must not look like the caller's failed login or bad request.
 */
function asClientStatus(status: StreamStatus): StreamStatus {
  return status.isTlsFailure ? { status: "UNAVAILABLE", message: status.message } : status;
}
