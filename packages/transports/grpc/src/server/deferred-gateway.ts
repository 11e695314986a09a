// Hands the reflection and Records streams to handlers that load on first use.

import { gatewayMethods } from "@varve/proto";
import type { IncomingStream, StreamStatus } from "@varve/runtime";
import type { GrpcSession, ServedContext, ServedStream } from "../server-streams/served-stream.ts";
import type { GrpcProtocol } from "./grpc-protocol.ts";

/** Returns the handler of a stream of one of `gatewayMethods`, or a status to reject it. */
export type GatewayRoute = (
  stream: IncomingStream,
  context: ServedContext,
  session: GrpcSession,
  onClosed: (stream: ServedStream) => void,
) => ServedStream | StreamStatus;

export class DeferredGateway {
  /** The paths of the gateway's methods. Empty on a listener without a gateway. */
  readonly methods: readonly string[];
  readonly #load: (() => Promise<GatewayRoute>) | undefined;
  #route: GatewayRoute | undefined;

  /**
   * Wraps a gRPC gateway that is loaded on first use.
   * @param protocol replaces the gateway, and needs no loading.
   */
  constructor(load: (() => Promise<GatewayRoute>) | undefined, protocol?: GrpcProtocol) {
    this.methods = protocol?.methods ?? (load === undefined ? [] : Object.values(gatewayMethods));
    this.#load = load;
    this.#route = protocol?.route.bind(protocol);
  }

  /** Holds `session` back until the handler of `method` is loaded. A failed login loads nothing. */
  whenLoaded(method: string, session: GrpcSession | Promise<GrpcSession>): GrpcSession | Promise<GrpcSession> {
    if (this.#route !== undefined || !this.methods.includes(method)) return session;
    return Promise.resolve(session).then(async (verified) => {
      this.#route = await this.#load!();
      return verified;
    });
  }

  routeOf(method: string): GatewayRoute | undefined {
    return this.methods.includes(method) ? this.#route : undefined;
  }
}
