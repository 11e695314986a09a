// Records.Subscribe: writes a gateway subscription to a stream, under HTTP/2's flow control.

import { type Gateway, holderOf, type StreamEvent, type Subscription } from "@varve/gateway";
import { ClusterError, hostOf } from "@varve/model";
import type { IncomingStream, StreamStatus } from "@varve/runtime";
import {
  drainingStatus,
  type GrpcSession,
  okStatus,
  type ServedContext,
  type ServedStream,
  toClusterError,
  unaryCallMsMax,
} from "@varve/transport-grpc";
import { streamUnsentBytesMax } from "./limits.ts";
import { namedStatus } from "./named-status.ts";
import { decodeSubscribeRequest, encodeSubscribeResponse } from "./subscribe-codec.ts";

export interface SubscribeStreamOptions {
  readonly stream: IncomingStream;
  readonly context: ServedContext;
  readonly session: GrpcSession;
  readonly gateway: Gateway;
  readonly onClosed: (stream: ServedStream) => void;
}

const labels = { method: "subscribe" } as const;

export class SubscribeStream implements ServedStream {
  readonly #options: SubscribeStreamOptions;
  readonly #abort = new AbortController();
  readonly #openedMs: number;
  #hasRequest = false;
  #subscription: Subscription | undefined;
  /** The time since which the client has not read what was written. Undefined while it keeps up. */
  #blockedMs: number | undefined;

  constructor(options: SubscribeStreamOptions) {
    this.#options = options;
    this.#openedMs = options.context.clock.monotonicMs();
    options.stream.limitUnsentBytes?.(streamUnsentBytesMax);
  }

  message(bytes: Uint8Array): void {
    this.#options.context.metrics.receivedBytes.add(bytes.length, labels);
    if (this.#hasRequest)
      return this.#fail(new ClusterError("INVALID_REQUEST", "the call must have exactly one request"));
    this.#hasRequest = true;
    // Invariant errors stay unhandled on purpose, to end the process.
    void this.#subscribe(bytes).catch((error: unknown) => this.#fail(toClusterError(error)));
  }

  room(): void {
    this.#blockedMs = undefined;
    this.#subscription?.resume();
  }

  ended(): void {
    if (!this.#hasRequest) this.#fail(new ClusterError("INVALID_REQUEST", "the call ended without a request"));
  }

  closed(): void {
    this.#stop();
    this.#options.onClosed(this);
  }

  drain(status: StreamStatus = drainingStatus): void {
    if (this.#abort.signal.aborted) return;
    this.#stop();
    this.#options.stream.finish(status);
  }

  sweep(nowMs: number): void {
    const { limits, metrics } = this.#options.context;
    if (!this.#hasRequest && nowMs - this.#openedMs >= unaryCallMsMax) {
      this.#fail(new ClusterError("REQUEST_TIMED_OUT", `no request within ${unaryCallMsMax} ms`));
    } else if (!this.#abort.signal.aborted && nowMs - (this.#blockedMs ?? nowMs) >= limits.streamIdleMsMax) {
      metrics.rejections.add(1, { reason: "stalled" });
      const message = `the client read nothing for ${limits.streamIdleMsMax} ms; subscribe again with the last cursor`;
      this.#fail(new ClusterError("THROTTLING_QUOTA_EXCEEDED", message));
    }
  }

  async #subscribe(bytes: Uint8Array): Promise<void> {
    const { context, gateway, session, stream } = this.#options;
    const { limit, asBytes, ...query } = decodeSubscribeRequest(bytes, context.clock.wallMs());
    const holder = holderOf(session.principal, hostOf(stream.peer));
    const subscription = await gateway.subscriptions.open({ ...session, holder }, query, this.#abort.signal);
    context.metrics.requests.add(1, labels);
    this.#subscription = subscription;
    const isWritable = () => this.#blockedMs === undefined;
    let credit = limit;
    subscription.start({
      get isWritable() {
        return isWritable();
      },
      get credit() {
        return credit;
      },
      send: (event, cursor) => {
        this.#send(event, cursor, asBytes);
        if (event.kind === "records") credit -= event.records.length;
        if (credit === 0) this.drain(okStatus);
      },
      end: (error) => this.#fail(toClusterError(error)),
    });
  }

  #send(event: StreamEvent, cursor: string, asBytes: boolean): void {
    const { context, stream } = this.#options;
    const response = encodeSubscribeResponse(event, cursor, asBytes);
    context.metrics.sentBytes.add(response.length, labels);
    if (!stream.write(response)) this.#blockedMs ??= context.clock.monotonicMs();
  }

  #fail(error: ClusterError): void {
    this.drain(namedStatus(error));
  }

  #stop(): void {
    this.#abort.abort(new ClusterError("NETWORK_EXCEPTION", "the call has ended"));
  }
}
