// Client side of a fetch stream: pipelines requests and grants credit as responses are released.
// Retries and reconnection are pending to the caller.

import type { FetchRequest, FetchResult } from "@varve/api";
import { ClusterError, invariant } from "@varve/model";
import { fetchMethod } from "@varve/proto";
import type { Clock, MessageConnection, OutgoingStream, StreamEvents, StreamStatus } from "@varve/runtime";
import { RequestsInFlight } from "../client/requests-in-flight.ts";
import { fetchInFlightMax, initialCreditBytes } from "../limits.ts";
import { fromStatus, toClusterError } from "../wire/status.ts";
import type { TopicIds } from "../wire/topic-ids.ts";
import { decodeFetchResponse, encodeFetchRequest, type FetchResponse } from "./fetch-codec.ts";

/**
 * Called once per request, with one result per entry or the error that closed the stream.
 * @param heldBytes window bytes that the response occupies until passed to `release`; 0 on error.
 */
export type FetchDone = (outcome: readonly FetchResult[] | ClusterError, heldBytes: number) => void;

export interface FetchCallEvents {
  /** Called when `isReady` becomes true. */
  ready(): void;
  /** The final event, after every request has completed. `error` is undefined after a clean `end`. */
  closed(error: ClusterError | undefined): void;
}

export interface FetchCall {
  /** Whether the stream is open, writable and below `fetchInFlightMax` requests. */
  readonly isReady: boolean;
  readonly inFlight: number;
  /** Requires `isReady`. The caller owns the returned batches. */
  send(request: FetchRequest, done: FetchDone): void;
  /** Returns the bytes of consumed responses to the server as credit. */
  release(heldBytes: number): void;
  /** Half-closes. The stream closes after the last response. */
  end(): void;
  /** Fails all requests in flight. `closed` follows. */
  cancel(): void;
}

const grantOnly: FetchRequest = { maxWaitMs: 0, minBytes: 0, maxBytes: 0, entries: [] };

/**
 * @param windowBytes response bytes in transit or unreleased at which the server pauses; at least
 * `initialCreditBytes`.
 */
export function openFetchCall(
  connection: MessageConnection,
  clock: Clock,
  topicIds: TopicIds,
  windowBytes: number,
  events: FetchCallEvents,
): FetchCall {
  return new FetchCallStream(connection, clock, topicIds, windowBytes, events);
}

class FetchCallStream implements FetchCall, StreamEvents {
  readonly #topicIds: TopicIds;
  readonly #windowBytes: number;
  readonly #events: FetchCallEvents;
  readonly #address: string;
  readonly #stream: OutgoingStream;
  readonly #inFlight: RequestsInFlight<FetchDone>;
  #state: "open" | "ending" | "closed" = "open";
  /** Response bytes received but not yet released. */
  #heldBytes = 0;
  /** Credit not yet sent to the server. */
  #ungrantedBytes: number;
  #isWritable = true;
  #wasReady = true;
  /** Why the stream was cancelled locally; more specific than the resulting status. */
  #cause: ClusterError | undefined;

  constructor(
    connection: MessageConnection,
    clock: Clock,
    topicIds: TopicIds,
    windowBytes: number,
    events: FetchCallEvents,
  ) {
    invariant(
      windowBytes >= initialCreditBytes,
      `a fetch window of ${windowBytes} bytes is below the ${initialCreditBytes} bytes of initial credit`,
    );
    this.#topicIds = topicIds;
    this.#windowBytes = windowBytes;
    this.#ungrantedBytes = windowBytes - initialCreditBytes;
    this.#events = events;
    this.#address = connection.address;
    this.#inFlight = new RequestsInFlight(clock, {
      address: this.#address,
      receivedBytes: () => connection.receivedBytes ?? 0,
      cancel: (cause) => this.#cancelWith(cause),
      // A server without credit cannot respond.
      canRespond: () => this.#heldBytes + this.#ungrantedBytes < this.#windowBytes,
    });
    this.#stream = connection.open(fetchMethod, this);
  }

  get isReady(): boolean {
    return this.#state === "open" && this.#isWritable && this.#inFlight.size < fetchInFlightMax;
  }

  get inFlight(): number {
    return this.#inFlight.size;
  }

  send(request: FetchRequest, done: FetchDone): void {
    invariant(this.isReady, "a fetch request was sent on a stream that is not ready");
    invariant(request.entries.length > 0, "a fetch request needs at least one entry");
    const correlation = this.#inFlight.nextCorrelation();
    this.#inFlight.add(correlation, request.entries.length, request.maxWaitMs, done);
    this.#write(correlation, request);
    this.#wasReady = this.isReady;
  }

  release(heldBytes: number): void {
    invariant(heldBytes <= this.#heldBytes, () => `released ${heldBytes} bytes, but only ${this.#heldBytes} are held`);
    this.#heldBytes -= heldBytes;
    this.#ungrantedBytes += heldBytes;
    // Credit piggybacks on requests. Send it alone only if the server might run out.
    if (this.#state === "open" && this.#isWritable && this.#ungrantedBytes * 2 >= this.#windowBytes)
      this.#write(0, grantOnly);
  }

  end(): void {
    if (this.#state !== "open") return;
    this.#state = "ending";
    this.#stream.end();
  }

  cancel(): void {
    this.#cancelWith(new ClusterError("NETWORK_EXCEPTION", `${this.#address}: the stream was cancelled`));
  }

  message(bytes: Uint8Array): void {
    let response: FetchResponse;
    try {
      response = decodeFetchResponse(bytes);
    } catch (error) {
      this.#cancelWith(toClusterError(error));
      return;
    }
    const { correlation, results } = response;
    const done = this.#inFlight.take(correlation, results.length);
    if (done === undefined) return;
    this.#heldBytes += bytes.length;
    done(results, bytes.length);
    this.#notifyReady();
  }

  room(): void {
    this.#isWritable = true;
    this.release(0);
    this.#notifyReady();
  }

  /** Nothing to do: `closed` follows with the status. */
  ended(): void {}

  closed(status: StreamStatus): void {
    const isClean = status.status === "OK" && this.#state === "ending" && this.#inFlight.size === 0;
    const error = isClean ? undefined : (this.#cause ?? fromStatus(status, this.#address));
    this.#state = "closed";
    const pending = this.#inFlight.takeAll();
    if (error !== undefined) for (const done of pending) done(error, 0);
    this.#events.closed(error);
  }

  #write(correlation: number, request: FetchRequest): void {
    const creditBytes = this.#ungrantedBytes;
    this.#ungrantedBytes = 0;
    if (!this.#stream.write(encodeFetchRequest(correlation, request, creditBytes, this.#topicIds)))
      this.#isWritable = false;
  }

  #notifyReady(): void {
    const isReady = this.isReady;
    if (isReady === this.#wasReady) return;
    this.#wasReady = isReady;
    if (isReady) this.#events.ready();
  }

  #cancelWith(cause: ClusterError): void {
    if (this.#state === "closed") return;
    this.#cause ??= cause;
    this.#stream.cancel();
  }
}
