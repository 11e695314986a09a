// Lists the client connections of one broker.

import { type NodeId, type ProtocolName, protocolNames } from "@varve/model";

export type ConnectionProtocol = "grpc" | "kafka" | "http" | ProtocolName;

export const connectionProtocols: readonly ConnectionProtocol[] = ["grpc", "kafka", "http", ...protocolNames];

/** The most connections in one page of a listing. */
export const listedConnectionsMax = 1_000;
/** The longest client id in a listing of connections. Longer ones are truncated. */
export const listedClientIdLengthMax = 256;

export interface ConnectionQuery {
  /** The broker whose connections are listed, which must be the one that receives the request. */
  readonly brokerId: NodeId;
  /** The protocol of the connections to list. If it is empty, as `user` and `clientIdPrefix` may be, it selects all. */
  readonly protocol: string;
  readonly user: string;
  readonly clientIdPrefix: string;
  /** The last id of the previous page, or 0. */
  readonly afterId: number;
  /** The most connections to return. 0 returns only the counts. */
  readonly limit: number;
}

export interface ConnectionDescription {
  /** The connection's number on its broker, counted from 1 at the broker's start. */
  readonly id: number;
  /**
   * The connection's protocol: a `ConnectionProtocol`, or a name that a later release has added.
   */
  readonly protocol: string;
  /** The client's `host:port`. */
  readonly address: string;
  readonly isTls: boolean;
  /** Whether the protocol, such as MQTT, runs inside a WebSocket. */
  readonly isWebSocket: boolean;
  /** The user of the connection's latest login; empty before the first. */
  readonly user: string;
  /** The id that the client has chosen for itself, which may be any text; empty if it has none. */
  readonly clientId: string;
  /** When the client connected, in Unix milliseconds. */
  readonly connectedAtMs: number;
  /** The number of the connection's subscriptions. Undefined for gRPC, Kafka and HTTP. */
  readonly subscriptions?: number | undefined;
  /** The bytes received from the client. Undefined for gRPC, Kafka and HTTP. */
  readonly receivedBytes?: number | undefined;
  /** The bytes sent to the client. Undefined for gRPC, Kafka and HTTP. */
  readonly sentBytes?: number | undefined;
  /**
   * The number of offsets that the connection's subscriptions have yet to read, whether their
   * records match or not. Undefined for gRPC, Kafka and HTTP.
   */
  readonly lag?: number | undefined;
}

export interface ProtocolCount {
  readonly protocol: string;
  readonly count: number;
}

export interface BrokerConnections {
  /** One page of the selected connections, oldest first. */
  readonly connections: readonly ConnectionDescription[];
  readonly more: boolean;
  /** The number of selected connections per protocol, over all pages. Protocols without any are omitted. */
  readonly counts: readonly ProtocolCount[];
}

export interface ConnectionApi {
  /**
   * Lists one page of a broker's client connections.
   * @throws {ClusterError} INVALID_REQUEST for another broker's id, or a limit out of range.
   */
  listConnections(query: ConnectionQuery, signal: AbortSignal): Promise<BrokerConnections>;
}
