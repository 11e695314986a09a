// Routes the client listener's reflection and Records streams, and ends them at shutdown.

import type { Gateway } from "@varve/gateway";
import { gatewayMethods, loadReflectedFiles } from "@varve/proto";
import type { IncomingStream } from "@varve/runtime";
import { drainingStatus, type GatewayRoute, type ServedStream, UnaryCall } from "@varve/transport-grpc";
import { publishBytesMax } from "./limits.ts";
import { publishHandler } from "./publish.ts";
import { Reflection } from "./reflection.ts";
import { ReflectionStream } from "./reflection-stream.ts";
import { SubscribeStream } from "./subscribe-stream.ts";

export interface GrpcGateway {
  readonly route: GatewayRoute;
  /** Rejects new calls, ends all streams with UNAVAILABLE, and awaits running Publish calls for at most `graceMs`. */
  drain(graceMs: number): Promise<void>;
}

/** How long a client gets at shutdown to read up to its stream's final status, before it is disconnected. */
const unreadStatusMs = 1_000;

export type CreateGrpcGateway = (gateway: Gateway) => GrpcGateway;

/**
 * Loads the gRPC gateway, and imports the descriptors that reflection serves. The returned function imports
 * nothing.
 */
export async function loadGrpcGateway(): Promise<CreateGrpcGateway> {
  const reflection = new Reflection(await loadReflectedFiles());
  return (gateway) => grpcGateway(gateway, reflection);
}

function grpcGateway(gateway: Gateway, reflection: Reflection): GrpcGateway {
  const { clock } = gateway.ports;
  const publishes = new Set<ServedStream>();
  const streams = new Map<ServedStream, IncomingStream>();
  const published = Promise.withResolvers<void>();
  let draining: Promise<void> | undefined;

  const route: GatewayRoute = (stream, context, session, notifyListener) => {
    if (draining !== undefined) return drainingStatus;
    const onClosed = (closed: ServedStream) => {
      publishes.delete(closed);
      streams.delete(closed);
      if (draining !== undefined && publishes.size === 0) published.resolve();
      notifyListener(closed);
    };
    if (stream.method === gatewayMethods.publish) {
      const handler = publishHandler(gateway, session, stream, context.producePool);
      const call = new UnaryCall(stream, { ...context, callBytesMax: publishBytesMax }, onClosed, "publish", handler);
      publishes.add(call);
      return call;
    }
    const served =
      stream.method === gatewayMethods.subscribe
        ? new SubscribeStream({ stream, context, session, gateway, onClosed })
        : new ReflectionStream(stream, context, onClosed, reflection);
    streams.set(served, stream);
    return served;
  };

  async function drain(graceMs: number): Promise<void> {
    for (const served of [...publishes, ...streams.keys()]) served.drain();
    if (publishes.size > 0) {
      const timer = clock.setTimer(graceMs, published.resolve);
      await published.promise;
      timer.cancel();
    }
    if (streams.size === 0) return;
    // The status queues behind unread messages, so a stalled client would use up the listener's grace period.
    clock.setTimer(unreadStatusMs, () => {
      for (const { connection } of [...streams.values()]) connection.close();
    });
  }

  return { route, drain: (graceMs) => (draining ??= drain(graceMs)) };
}
