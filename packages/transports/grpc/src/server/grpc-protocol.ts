// What a protocol gateway gives to a listener that serves its gRPC services instead of Varve's.

import type { IncomingConnection, IncomingStream, StreamStatus } from "@varve/runtime";
import type { ConnectionLabels, Session } from "@varve/security";
import type { ServedContext, ServedStream } from "../server-streams/served-stream.ts";

export interface GrpcProtocol {
  readonly name: "pubsub";
  /** The paths of the protocol's gRPC methods, as in `ListenOptions`. */
  readonly methods: readonly string[];
  readonly bulkMethods: readonly string[];
  /** Returns the handler of a stream that has a session, or a status to reject it. */
  route(
    stream: IncomingStream,
    context: ServedContext,
    session: Session<unknown>,
    onClosed: (stream: ServedStream) => void,
  ): ServedStream | StreamStatus;
  /** Returns a connection's labels for listings, which read the result as it changes. */
  labelsOf(connection: IncomingConnection): ConnectionLabels;
  /** Stops the protocol's background work. It runs beside the listener's drain, and takes at most `graceMs`. */
  close(graceMs: number): Promise<void>;
}
