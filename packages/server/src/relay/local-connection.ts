// Connects a gateway's client to the broker of the same process, without a socket.

import {
  type Clock,
  copyParts,
  type IncomingConnection,
  type MessageConnection,
  type OutgoingMessage,
  type OutgoingStream,
  type StreamEvents,
  type StreamStatus,
} from "@varve/runtime";
import type { RelayEndpoint } from "./endpoint.ts";

/** The most undelivered bytes in one direction of an in-process stream before `write` returns false. */
const queuedBytesMax = 1_048_576;
const cancelled: StreamStatus = { status: "CANCELLED", message: "the stream was cancelled" };

/** One direction of an in-process stream. It delivers in a later event loop turn, as a network would. */
class Pipe {
  receiver: StreamEvents | undefined;
  sender: StreamEvents | undefined;
  readonly #clock: Clock;
  /** The messages to deliver. A function among them runs once the messages before it are delivered. */
  #queue: (Uint8Array | (() => void))[] = [];
  #queuedBytes = 0;
  #isFull = false;
  #isPaused = false;
  #isEnded = false;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  write(message: OutgoingMessage): boolean {
    if (this.#isEnded) return true;
    const bytes = copyParts(message);
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    this.#isFull ||= this.#queuedBytes >= queuedBytesMax;
    this.#schedule();
    return !this.#isFull;
  }

  /** Ends this direction of the stream, and calls `last` once the queued messages are delivered. */
  end(last: () => void): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#queue.push(last);
    this.#schedule();
  }

  discard(): void {
    this.#isEnded = true;
    this.#queue = [];
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (!isPaused && this.#queue.length > 0) this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.#deliver());
  }

  #deliver(): void {
    this.#isScheduled = false;
    while (this.#queue.length > 0 && (!this.#isPaused || typeof this.#queue[0] === "function")) {
      const next = this.#queue.shift()!;
      if (typeof next === "function") return next();
      this.#queuedBytes -= next.length;
      this.receiver?.message(next);
    }
    if (!this.#isFull || this.#isEnded || this.#queuedBytes >= queuedBytesMax) return;
    this.#isFull = false;
    this.sender?.room();
  }
}

export class LocalConnection implements MessageConnection {
  readonly address: string;
  readonly #endpoint: RelayEndpoint;
  readonly #clock: Clock;
  readonly #peer: string;
  /** A function for each open stream, which aborts it. */
  readonly #aborts = new Set<(status: StreamStatus) => void>();
  /** The broker's view of this connection, until either end closes it. */
  #incoming: IncomingConnection | undefined;
  #isClosed = false;

  /**
   * Creates an in-process connection to this node's broker.
   * @param peer the client's address as the broker sees it, unique in this process.
   */
  constructor(endpoint: RelayEndpoint, clock: Clock, address: string, peer: string) {
    this.#endpoint = endpoint;
    this.#clock = clock;
    this.address = address;
    this.#peer = peer;
  }

  open(method: string, client: StreamEvents, authorization?: string): OutgoingStream {
    const clock = this.#clock;
    const [up, down] = [new Pipe(clock), new Pipe(clock)];
    const closeServer = (status: StreamStatus) => {
      const server = up.receiver;
      up.receiver = undefined;
      up.discard();
      if (server !== undefined) clock.defer(() => server.closed(status));
    };
    const abort = (status: StreamStatus) => {
      if (!this.#aborts.delete(abort)) return;
      down.discard();
      closeServer(status);
      clock.defer(() => client.closed(status));
    };
    const finish = (status: StreamStatus) => {
      down.end(() => abort(status));
      up.discard();
      // Deferred, because the server may finish before `accept` has returned its events.
      clock.defer(() => closeServer(status));
    };
    this.#aborts.add(abort);
    if (this.#isClosed) abort(cancelled);
    up.sender = client;
    down.receiver = client;
    clock.defer(() => {
      if (!this.#aborts.has(abort)) return;
      const server = this.#endpoint.accept({
        method,
        authorization,
        peer: this.#peer,
        connection: this.#connect(),
        write: (message) => down.write(message),
        pause: () => up.setPaused(true),
        resume: () => up.setPaused(false),
        finish,
      });
      if ("status" in server) return finish(server);
      up.receiver = server;
      down.sender = server;
    });
    return {
      write: (message) => up.write(message),
      pause: () => down.setPaused(true),
      resume: () => down.setPaused(false),
      end: () => up.end(() => up.receiver?.ended()),
      cancel: () => abort(cancelled),
    };
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#disconnect(cancelled);
    return new Promise((resolve) => this.#clock.defer(resolve));
  }

  #connect(): IncomingConnection {
    this.#incoming ??= {
      address: this.#peer,
      isTls: false,
      certificate: undefined,
      close: () =>
        this.#clock.defer(() =>
          this.#disconnect({ status: "UNAVAILABLE", message: "the broker closed the connection" }),
        ),
    };
    return this.#incoming;
  }

  #disconnect(status: StreamStatus): void {
    const incoming = this.#incoming;
    this.#incoming = undefined;
    for (const abort of [...this.#aborts]) abort(status);
    if (incoming !== undefined) this.#clock.defer(() => this.#endpoint.disconnected(incoming));
  }
}
