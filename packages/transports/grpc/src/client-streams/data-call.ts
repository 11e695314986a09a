// What the client's produce and fetch streams share: the lifecycle, readiness, and the failure of
// requests in flight. Retries and reconnection are left to the caller.

import { ClusterError } from "@varve/model";
import type {
  Clock,
  MessageConnection,
  OutgoingMessage,
  OutgoingStream,
  StreamEvents,
  StreamStatus,
} from "@varve/runtime";
import { fromStatus, toClusterError } from "../wire/status.ts";
import { RequestsInFlight } from "./requests-in-flight.ts";

export interface DataCallEvents {
  /** Lets responses arrive in pooled buffers. See `StreamEvents.borrowsMessages`. */
  readonly borrowsMessages?: boolean | undefined;
  /** Called when `isReady` becomes true. */
  ready(): void;
  /** The final event, after every request has completed. `error` is undefined after a clean `end`. */
  closed(error: ClusterError | undefined): void;
}

export interface DataCall {
  /** Whether the stream is open, writable and within its limits, so that it takes a request. */
  readonly isReady: boolean;
  /** Number of requests awaiting a response. */
  readonly inFlight: number;
  /** Half-closes the stream, which closes after the last response. */
  end(): void;
  /** Fails all requests in flight, whose outcome is then unknown. `closed` follows. */
  cancel(): void;
}

/** The client's side of a produce or fetch stream. `Done` is the type of a request's completion callback. */
export abstract class DataCallStream<Response, Done> implements DataCall, StreamEvents {
  readonly borrowsMessages: boolean;
  protected readonly requests: RequestsInFlight<Done>;
  readonly #events: DataCallEvents;
  readonly #address: string;
  readonly #stream: OutgoingStream;
  #state: "open" | "ending" | "closed" = "open";
  #hasCapacity = true;
  #wasReady = true;
  /** Why the stream was cancelled locally; more specific than the resulting status. */
  #cause: ClusterError | undefined;

  constructor(connection: MessageConnection, clock: Clock, method: string, events: DataCallEvents) {
    this.borrowsMessages = events.borrowsMessages === true;
    this.#events = events;
    this.#address = connection.address;
    this.requests = new RequestsInFlight(clock, {
      address: this.#address,
      receivedBytes: () => connection.receivedBytes ?? 0,
      cancel: (cause) => this.cancelWith(cause),
      canRespond: () => this.canRespond,
    });
    this.#stream = connection.open(method, this);
  }

  abstract get isReady(): boolean;
  /**
   * Decodes a response message.
   * @throws {ClusterError} if it is malformed.
   */
  protected abstract decode(bytes: Uint8Array): Response;
  protected abstract handleResponse(response: Response, byteLength: number): void;
  protected abstract fail(done: Done, error: ClusterError): void;

  awaitsNothing(): boolean {
    return this.requests.size === 0 && this.isReady;
  }

  get inFlight(): number {
    return this.requests.size;
  }

  end(): void {
    if (this.#state !== "open") return;
    this.#state = "ending";
    this.#stream.end();
  }

  cancel(): void {
    this.cancelWith(new ClusterError("NETWORK_EXCEPTION", `${this.#address}: the stream was cancelled`));
  }

  message(bytes: Uint8Array): void {
    let response: Response;
    try {
      response = this.decode(bytes);
    } catch (error) {
      return this.cancelWith(toClusterError(error));
    }
    this.handleResponse(response, bytes.length);
    this.#notifyReady();
  }

  room(): void {
    this.#hasCapacity = true;
    this.resumeSending();
    this.#notifyReady();
  }

  /** Ignores the server's half-close, since `closed` follows with the status. */
  ended(): void {}

  closed(status: StreamStatus): void {
    const isClean = status.status === "OK" && this.#state === "ending" && this.requests.size === 0;
    const error = isClean ? undefined : (this.#cause ?? fromStatus(status, this.#address));
    this.#state = "closed";
    const pending = this.requests.takeAll();
    if (error !== undefined) for (const done of pending) this.fail(done, error);
    this.#events.closed(error);
  }

  protected get isWritable(): boolean {
    return this.#state === "open" && this.#hasCapacity;
  }

  /**
   * Whether the server has flow-control credit, which it needs to send a response. Timeouts are suspended while it
   * has none.
   */
  protected get canRespond(): boolean {
    return true;
  }

  /** Called when the transport is writable again, to send what backpressure has held back. */
  protected resumeSending(): void {}

  /** Writes a message to the stream. Call it after everything else that can make `isReady` false. */
  protected write(message: OutgoingMessage): void {
    if (!this.#stream.write(message)) this.#hasCapacity = false;
    this.#wasReady &&= this.isReady;
  }

  #notifyReady(): void {
    const isReady = this.isReady;
    if (isReady === this.#wasReady) return;
    this.#wasReady = isReady;
    if (isReady) this.#events.ready();
  }

  protected cancelWith(cause: ClusterError): void {
    if (this.#state === "closed") return;
    this.#cause ??= cause;
    this.#stream.cancel();
  }
}
