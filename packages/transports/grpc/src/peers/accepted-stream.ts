// Server side of a stream between nodes. The API sees it only after a valid handshake.

import type { PeerIdentity, PeerStream, PeerStreamEvents } from "@varve/api";
import { ClusterError, type ErrorCode } from "@varve/model";
import { callerMessage, type contract } from "@varve/proto";
import type { IncomingConnection, IncomingStream, StreamEvents, StreamStatus, Timer } from "@varve/runtime";
import { handshakeMsMax } from "../limits.ts";
import type { CallContext } from "../server-streams/serve-unary.ts";
import { drainingMessage } from "../server-streams/served-stream.ts";
import { failedStatus, fromStatus, okStatus, toClusterError } from "../wire/status.ts";
import type { StreamKind } from "./stream-kinds.ts";

/**
 * Accepts a peer's stream.
 * @throws {ClusterError} to reject it.
 */
export type AcceptPeerStream<Up, Down> = (from: PeerIdentity, stream: PeerStream<Down>) => PeerStreamEvents<Up>;

export interface AcceptedStreamContext extends CallContext {
  /**
   * Verifies the first message (`Hello`) of a stream from another node, and returns that node's identity.
   * @throws {ClusterError} if it is invalid or does not match the connection's certificate.
   */
  identify(hello: contract.Hello | null, connection: IncomingConnection): PeerIdentity;
}

const identityErrors: readonly ErrorCode[] = [
  "INCONSISTENT_CLUSTER_ID",
  "BROKER_NOT_AVAILABLE",
  "CLUSTER_AUTHORIZATION_FAILED",
];

export class AcceptedStream<Up, Down> implements PeerStream<Down>, StreamEvents {
  readonly #stream: IncomingStream;
  readonly #context: AcceptedStreamContext;
  readonly #kind: StreamKind<Up, Down>;
  readonly #accept: AcceptPeerStream<Up, Down>;
  readonly #onClosed: (stream: AcceptedStream<Up, Down>) => void;
  readonly #handshakeDeadline: Timer;
  #state: "handshake" | "open" | "finished" = "handshake";
  /** The owner's callbacks, cleared once `closed` is delivered. */
  #events: PeerStreamEvents<Up> | undefined;
  #awaitsWritable = false;
  /** How the stream ended. */
  #outcome: { readonly error: ClusterError | undefined } | undefined;

  constructor(
    stream: IncomingStream,
    context: AcceptedStreamContext,
    kind: StreamKind<Up, Down>,
    accept: AcceptPeerStream<Up, Down>,
    onClosed: (stream: AcceptedStream<Up, Down>) => void,
  ) {
    this.#stream = stream;
    this.#context = context;
    this.#kind = kind;
    this.#accept = accept;
    this.#onClosed = onClosed;
    this.#handshakeDeadline = context.clock.setTimer(handshakeMsMax, () => {
      this.#reject(new ClusterError("REQUEST_TIMED_OUT", `no Hello received within ${handshakeMsMax} ms`));
    });
  }

  send(message: Down): boolean {
    if (this.#state === "finished") return true;
    let isWritable = true;
    for (const part of this.#kind.encodeDown(message)) {
      this.#context.metrics.sentBytes.add(part.byteLength, { method: this.#kind.name });
      isWritable = this.#stream.write(part.message);
    }
    this.#awaitsWritable = !isWritable;
    return isWritable;
  }

  close(error?: ClusterError): void {
    this.#finish(error === undefined ? okStatus : failedStatus(error.code, error.message), error);
  }

  /** Closes the stream for shutdown. */
  drain(): void {
    this.#finish(
      { status: "UNAVAILABLE", message: drainingMessage },
      new ClusterError("NETWORK_EXCEPTION", "this node is shutting down"),
    );
  }

  message(bytes: Uint8Array): void {
    if (this.#state === "finished") return;
    this.#context.metrics.receivedBytes.add(bytes.length, { method: this.#kind.name });
    if (this.#state === "handshake") {
      this.#handleHello(bytes);
      return;
    }
    let message: Up | ClusterError;
    try {
      message = this.#kind.decodeUp(bytes);
    } catch (error) {
      this.#reject(toClusterError(error));
      return;
    }
    if (message instanceof ClusterError) this.#finish(okStatus, message);
    else this.#events?.message(message);
  }

  room(): void {
    if (!this.#awaitsWritable || this.#state !== "open") return;
    this.#awaitsWritable = false;
    this.#events?.drained();
  }

  /** Handles the caller's half-close, which is a clean close. */
  ended(): void {
    if (this.#state === "handshake") {
      this.#reject(new ClusterError("INVALID_REQUEST", "the stream ended before its Hello"));
      return;
    }
    this.#finish(okStatus, undefined);
  }

  closed(status: StreamStatus): void {
    this.#state = "finished";
    this.#handshakeDeadline.cancel();
    this.#outcome ??= { error: fromStatus(status, this.#stream.peer) };
    this.#onClosed(this);
    this.#notifyClosed();
  }

  #handleHello(bytes: Uint8Array): void {
    this.#handshakeDeadline.cancel();
    let from: PeerIdentity;
    try {
      from = this.#context.identify(callerMessage.decode(bytes).hello, this.#stream.connection);
    } catch (error) {
      this.#reject(toClusterError(error));
      return;
    }
    this.#state = "open";
    this.#context.metrics.requests.add(1, { method: this.#kind.name });
    try {
      this.#events = this.#accept(from, this);
    } catch (error) {
      this.close(toClusterError(error));
    }
  }

  #reject(error: ClusterError): void {
    this.#context.metrics.rejections.add(1, { reason: identityErrors.includes(error.code) ? "stranger" : "malformed" });
    this.close(error);
  }

  #finish(status: StreamStatus, error: ClusterError | undefined): void {
    if (this.#state === "finished") return;
    this.#state = "finished";
    this.#handshakeDeadline.cancel();
    this.#outcome = { error };
    this.#stream.finish(status);
    // Do not wait for the transport's close event, which a stalled caller can delay.
    this.#context.clock.defer(() => this.#notifyClosed());
  }

  /** Tells the owner that the stream has closed. Must not run synchronously inside a call from the owner. */
  #notifyClosed(): void {
    const events = this.#events;
    this.#events = undefined;
    events?.closed(this.#outcome?.error);
  }
}
