// Decides what a new stream may do: finds its session, applies the stream limits, and ends the
// stream with its session. Only health checks and logins are served without a session.

import { healthMethods, securityMethods } from "@varve/proto";
import type { IncomingStream, StreamStatus } from "@varve/runtime";
import type { Gate } from "@varve/security";
import { UnaryCall } from "../server-streams/serve-unary.ts";
import type { GrpcServices, GrpcSession, ServedContext, ServedStream } from "../server-streams/served-stream.ts";
import { LoginStream } from "../sessions/login-stream.ts";
import { PendingStream } from "../sessions/pending-stream.ts";
import { errorStatus, failedStatus } from "../wire/status.ts";
import type { DeferredGateway } from "./deferred-gateway.ts";
import { checkHealth, type Health, HealthWatch } from "./health.ts";
import { isDataMethod, serveMethod } from "./methods.ts";
import type { StreamCounts } from "./stream-counts.ts";

/** What a connection needs from its gRPC listener to admit streams. */
export interface AdmissionHost {
  readonly context: ServedContext;
  readonly counts: StreamCounts;
  readonly health: Health;
  readonly gateway: DeferredGateway;
  opened(stream: ServedStream): void;
  closed(stream: ServedStream): void;
}

type Admitted = ServedStream | StreamStatus;
type Serve = (onClosed: (stream: ServedStream) => void) => Admitted;

export function isHealthMethod(method: string): boolean {
  return method === healthMethods.Check.path || method === healthMethods.Watch.path;
}

/** Admits the streams of one connection. */
export class Admission {
  readonly #host: AdmissionHost;
  readonly #gate: Gate<GrpcServices>;
  readonly #streamsOfSession = new WeakMap<GrpcSession, Set<ServedStream>>();

  constructor(host: AdmissionHost, gate: Gate<GrpcServices>) {
    this.#host = host;
    this.#gate = gate;
  }

  admit(stream: IncomingStream): Admitted {
    const { context, gateway, health } = this.#host;
    const gate = this.#gate;
    const { authorization, method } = stream;
    if (method === securityMethods.Login.path)
      return this.#sessionless((onClosed) => new LoginStream(stream, context, onClosed, gate));
    if (isHealthMethod(method)) {
      const serve: Serve = (onClosed) =>
        method === healthMethods.Watch.path
          ? new HealthWatch(stream, context, onClosed, health, gate)
          : new UnaryCall(stream, context, onClosed, "health", checkHealth(health));
      return gate.isAuthenticated ? this.#counted(stream, serve) : this.#sessionless(serve);
    }
    try {
      const session = authorization === undefined ? gate.implicitSession() : gate.headerSession(authorization);
      const ready = gateway.whenLoaded(method, session);
      return ready instanceof Promise ? this.#await(stream, session, ready) : this.#inSession(stream, ready);
    } catch (error) {
      return errorStatus(error);
    }
  }

  /**
   * Holds a stream while its authorization header is verified or the gateway loads. Only the transport's limit on
   * streams per connection applies meanwhile.
   */
  #await(
    stream: IncomingStream,
    verifying: GrpcSession | Promise<GrpcSession>,
    ready: Promise<GrpcSession>,
  ): ServedStream {
    const pending = new PendingStream(stream, (closed) => this.#host.closed(closed));
    this.#host.opened(pending);
    const retaining = Promise.resolve(verifying).then((session) => session.retain());
    // Invariant errors stay unhandled on purpose, to end the process.
    void Promise.all([ready, retaining]).then(
      ([session, release]) => {
        pending.start(() => this.#inSession(stream, session));
        release();
      },
      (error: unknown) => pending.drain(errorStatus(error)),
    );
    return pending;
  }

  #inSession(stream: IncomingStream, session: GrpcSession): Admitted {
    if (session.ended.aborted) return errorStatus(session.ended.reason);
    const streams = this.#streamsOf(session);
    const route = this.#host.gateway.routeOf(stream.method) ?? serveMethod;
    const release = session.retain();
    const served = this.#counted(stream, (onClosed) =>
      route(stream, this.#host.context, session, (closed) => {
        if (streams.delete(closed)) release();
        onClosed(closed);
      }),
    );
    if ("status" in served) release();
    else streams.add(served);
    return served;
  }

  #streamsOf(session: GrpcSession): Set<ServedStream> {
    const known = this.#streamsOfSession.get(session);
    if (known !== undefined) return known;
    const streams = new Set<ServedStream>();
    this.#streamsOfSession.set(session, streams);
    session.ended.addEventListener("abort", () => {
      for (const stream of [...streams]) stream.drain(errorStatus(session.ended.reason));
    });
    return streams;
  }

  #counted(stream: IncomingStream, serve: Serve): Admitted {
    const { method, peer } = stream;
    const { counts } = this.#host;
    const isData = isDataMethod(method);
    if (isData) stream.limitUnsentBytes?.(counts.unsentBytesShare);
    return this.#open(counts.exceededLimit(peer, isData, this.#gate), serve, (change) =>
      counts.add(peer, isData, change),
    );
  }

  /**
   * Admits a stream that needs no login. Only the transport's limit per connection applies, so that a flood of
   * such streams blocks no other client.
   */
  #sessionless(serve: Serve): Admitted {
    return this.#open(undefined, serve, () => {});
  }

  #open(exceeded: string | undefined, serve: Serve, count: (change: 1 | -1) => void): Admitted {
    const host = this.#host;
    if (exceeded !== undefined) {
      host.context.metrics.rejections.add(1, { reason: "streams" });
      return failedStatus("THROTTLING_QUOTA_EXCEEDED", exceeded);
    }
    const served = serve((closed) => {
      count(-1);
      host.closed(closed);
    });
    if ("status" in served) return served;
    count(1);
    host.opened(served);
    return served;
  }
}
