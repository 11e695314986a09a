// gRPC clients and servers for the cluster API, built on the `MessageNetwork` port.

import type { MessageNetwork } from "@varve/runtime";

export { type GrpcCaller, type GrpcCallerOptions, grpcCaller } from "./client/caller.ts";
export type { DataCallEvents } from "./client-streams/data-call.ts";
export { watchedNetwork } from "./dead-connections/watched-network.ts";
export type { FetchCall, FetchDone } from "./fetch/fetch-call.ts";
export * from "./limits.ts";
export { type ConnectPeersOptions, connectPeers, type Peers } from "./peers/connect-peers.ts";
export { type PeerListener, type ServePeersOptions, servePeers } from "./peers/serve-peers.ts";
export type { ProduceCall, ProduceDone } from "./produce/produce-call.ts";
export type { GatewayRoute } from "./server/deferred-gateway.ts";
export type { GrpcProtocol } from "./server/grpc-protocol.ts";
export { Health } from "./server/health.ts";
export {
  type ClientEndpoint,
  type GrpcListener,
  type GrpcListenerOptions,
  requestPool,
  serveGrpc,
  serveGrpcProtocol,
} from "./server/listener.ts";
export { UnaryCall, type UnaryHandler } from "./server-streams/serve-unary.ts";
export {
  drainingStatus,
  type GrpcServices,
  type GrpcSession,
  type ServedContext,
  type ServedStream,
} from "./server-streams/served-stream.ts";
export { secureNetwork } from "./sessions/secure-network.ts";
export { ConnectionQuotaError, isAccessError, TlsError } from "./wire/access-errors.ts";
export { errorStatus, failedStatus, okStatus, toClusterError } from "./wire/status.ts";
export { WireReader } from "./wire/wire-reader.ts";
export { lengthSize, uint32Size } from "./wire/wire-writer.ts";

/** Loads the gRPC network on demand, which saves 40 ms in processes that do not use it. */
export async function loadGrpcNetwork(): Promise<MessageNetwork> {
  const { grpcNetwork } = await import("./node/network.ts");
  return grpcNetwork();
}

/**
 * Loads a gRPC network that uses only HTTP/2 directly, for a process that makes no admin or other control calls.
 * It avoids grpc-js, which costs 40 ms to load.
 */
export async function loadHttp2Network(): Promise<MessageNetwork> {
  const { http2Network } = await import("./node/http2/network.ts");
  return http2Network();
}
export type { TransportMetrics } from "./server-streams/transport-metrics.ts";
