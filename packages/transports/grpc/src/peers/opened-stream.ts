// Client side of a stream between nodes: sends the `Hello`, exchanges messages, then closes cleanly
// or with an error.

import type { PeerStream, PeerStreamEvents } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { Clock, MessageConnection, OutgoingStream, StreamEvents, StreamStatus, Timer } from "@varve/runtime";
import { peerCloseMsMax, peerDisconnectMsMax } from "../limits.ts";
import { fromStatus, toClusterError } from "../wire/status.ts";
import { encodeCloseError, type StreamKind } from "./stream-kinds.ts";

export class OpenedStream<Up, Down> implements PeerStream<Up>, StreamEvents {
  readonly borrowsMessages: boolean;
  readonly #kind: StreamKind<Up, Down>;
  readonly #clock: Clock;
  readonly #address: string;
  readonly #events: PeerStreamEvents<Down>;
  readonly #onClosed: () => void;
  readonly #stream: OutgoingStream;
  #state: "open" | "closing" | "closed" = "open";
  /** Whether `send` returned false, so the owner awaits a writable event. */
  #awaitsWritable = false;
  #isOwnerNotified = false;
  /** Why the stream was closed locally; more specific than the resulting status. */
  #cause: ClusterError | undefined;
  #deadline: Timer | undefined;

  /**
   * Opens a stream to another node.
   * @param handshake the encoded `Hello`.
   * @param onClosed called when the transport has closed the stream.
   */
  constructor(
    connection: MessageConnection,
    clock: Clock,
    kind: StreamKind<Up, Down>,
    handshake: Uint8Array,
    events: PeerStreamEvents<Down>,
    onClosed: () => void,
  ) {
    this.borrowsMessages = kind.name === "replicate";
    this.#kind = kind;
    this.#clock = clock;
    this.#address = connection.address;
    this.#events = events;
    this.#onClosed = onClosed;
    this.#stream = connection.open(kind.method, this);
    this.#stream.write(handshake);
  }

  send(message: Up): boolean {
    if (this.#state !== "open") return true;
    let isWritable = true;
    for (const part of this.#kind.encodeUp(message)) isWritable = this.#stream.write(part.message);
    this.#awaitsWritable = !isWritable;
    return isWritable;
  }

  close(error?: ClusterError): void {
    if (this.#state !== "open") return;
    this.#state = "closing";
    this.#cause = error;
    if (error !== undefined) this.#stream.write(encodeCloseError(error));
    this.#stream.end();
    this.#cancelAfter(peerCloseMsMax);
    // Do not make the owner wait for a stalled peer, unless the close must confirm delivery.
    if (error !== undefined || !this.#kind.isEndConfirmed) this.#clock.defer(() => this.#notifyClosed(error));
  }

  /**
   * Cancels the stream because its connection is closing. One already closing gets a short time to
   * flush.
   */
  endWithConnection(cause: ClusterError): void {
    if (this.#state === "closing") this.#cancelAfter(peerDisconnectMsMax);
    else this.#cancelWith(cause);
  }

  message(bytes: Uint8Array): void {
    if (this.#state !== "open") return;
    let message: Down;
    try {
      message = this.#kind.decodeDown(bytes);
    } catch (error) {
      this.close(toClusterError(error));
      return;
    }
    this.#events.message(message);
  }

  room(): void {
    if (!this.#awaitsWritable || this.#state !== "open") return;
    this.#awaitsWritable = false;
    this.#events.drained();
  }

  /** Ignores the server's half-close, since `closed` follows with the status. */
  ended(): void {}

  closed(status: StreamStatus): void {
    this.#state = "closed";
    this.#deadline?.cancel();
    this.#onClosed();
    const isClean = status.status === "OK" && this.#cause === undefined;
    this.#notifyClosed(isClean ? undefined : (this.#cause ?? fromStatus(status, this.#address)));
  }

  /** Tells the owner that the stream has closed. Must not run synchronously inside a call from the owner. */
  #notifyClosed(error: ClusterError | undefined): void {
    if (this.#isOwnerNotified) return;
    this.#isOwnerNotified = true;
    this.#events.closed(error);
  }

  #cancelAfter(delayMs: number): void {
    this.#deadline?.cancel();
    this.#deadline = this.#clock.setTimer(delayMs, () => {
      this.#cancelWith(
        new ClusterError("NETWORK_EXCEPTION", `${this.#address}: the stream did not end within ${delayMs} ms`),
      );
    });
  }

  #cancelWith(cause: ClusterError): void {
    if (this.#state === "closed") return;
    this.#state = "closing";
    this.#cause ??= cause;
    this.#stream.cancel();
  }
}
