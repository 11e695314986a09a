// Serves Google Pub/Sub's gRPC and REST APIs. Manual: docs/pubsub.md.

import type { BusCaller, ProtocolContext } from "@varve/gateway";
import { type ProtocolServer, serveHttp } from "@varve/listener";
import type { IncomingConnection, IncomingStream, MemoryShare, StreamStatus } from "@varve/runtime";
import type { Session } from "@varve/security";
import { type GrpcProtocol, type ServedContext, type ServedStream, UnaryCall } from "@varve/transport-grpc";
import { StreamingPull } from "./delivery/streaming-pull.ts";
import { statusOf } from "./errors.ts";
import { publishBytesMax } from "./limits.ts";
import { publishPath, streamingPullPath, unaryMethods } from "./methods.ts";
import type { PushPorts } from "./push/pushes.ts";
import { RestService } from "./rest/service.ts";
import { Services } from "./services.ts";
import { decode } from "./wire/decode.ts";
import { encode } from "./wire/encode.ts";

export type { PushPorts };

/** The state that the gRPC calls of one connection share. */
interface ConnectionState {
  readonly labels: { clientId: string; subscriptions: number };
  share: MemoryShare | undefined;
}

const noMemory: StreamStatus = {
  status: "RESOURCE_EXHAUSTED",
  message: "the node's memory for requests is in use; nothing was changed, so retry shortly",
};

/** The gRPC and REST servers of Pub/Sub, which share a port. Closing `grpc` stops the background work. */
export interface PubSubServer {
  readonly grpc: GrpcProtocol;
  readonly rest: ProtocolServer;
}

export function startGrpc(context: ProtocolContext, ports: PushPorts): PubSubServer {
  const services = new Services(context, ports);
  const rest = serveHttp(new RestService(services, context.config["gateway.allowed.hosts"]), context.gateway.memory);
  return { grpc: new PubSubProtocol(services), rest };
}

class PubSubProtocol implements GrpcProtocol {
  readonly name = "pubsub";
  readonly methods = [...unaryMethods.keys(), streamingPullPath];
  readonly bulkMethods = [publishPath];
  readonly #services: Services;
  readonly #connections = new WeakMap<IncomingConnection, ConnectionState>();

  constructor(services: Services) {
    this.#services = services;
  }

  labelsOf(connection: IncomingConnection): ConnectionState["labels"] {
    return this.#stateOf(connection).labels;
  }

  route(
    stream: IncomingStream,
    context: ServedContext,
    session: Session<unknown>,
    onClosed: (stream: ServedStream) => void,
  ): ServedStream {
    // A stream's client id is random, so quotas are those of the user.
    const caller: BusCaller = { protocol: "pubsub", session, clientId: "" };
    if (stream.method !== streamingPullPath) return this.#unaryCall(stream, context, caller, onClosed);
    const labels = this.labelsOf(stream.connection);
    return new StreamingPull({ stream, context, services: this.#services, caller, labels, onClosed });
  }

  close(graceMs: number): Promise<void> {
    return this.#services.close(graceMs);
  }

  /**
   * Serves a unary gRPC call. The request counts against the node's memory while it runs, and the response until
   * the client has read it.
   */
  #unaryCall(
    stream: IncomingStream,
    context: ServedContext,
    caller: BusCaller,
    onClosed: (stream: ServedStream) => void,
  ): ServedStream {
    const { fetches, producePool } = context;
    const method = unaryMethods.get(stream.method)!;
    const { label } = method;
    const state = this.#stateOf(stream.connection);
    state.share ??= producePool.join();
    const { share } = state;
    let unsentBytes = 0;
    const closed = (call: ServedStream) => {
      fetches.unsentBytes.held -= unsentBytes;
      onClosed(call);
    };
    const callContext = label === "publish" ? { ...context, callBytesMax: publishBytesMax } : context;
    return new UnaryCall(stream, callContext, closed, label, async (request, signal) => {
      if (label === "pull" && fetches.unsentBytes.held > fetches.unsentBytes.max) return noMemory;
      if (!share.take(request.length)) return noMemory;
      try {
        const result = await method.handle(this.#services, { caller, signal }, decode(method.request, request));
        const response = encode(method.response, result);
        if (!signal.aborted) unsentBytes = response.length;
        fetches.unsentBytes.held += unsentBytes;
        return response;
      } catch (error) {
        return statusOf(error);
      } finally {
        share.give(request.length);
        if (share.heldBytes === 0) share.rest();
      }
    });
  }

  #stateOf(connection: IncomingConnection): ConnectionState {
    const state = this.#connections.get(connection) ?? { labels: { clientId: "", subscriptions: 0 }, share: undefined };
    this.#connections.set(connection, state);
    return state;
  }
}
