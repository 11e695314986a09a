// Client side of a produce stream: pipelines requests within the server's credit. Retries and
// reconnection are pending to the caller.

import type { ProduceRequest, ProduceResult } from "@varve/api";
import { ClusterError, invariant } from "@varve/model";
import { produceMethod } from "@varve/proto";
import type { Clock, MessageConnection, OutgoingStream, StreamEvents, StreamStatus } from "@varve/runtime";
import { RequestsInFlight } from "../client/requests-in-flight.ts";
import { callerProduceInFlightMax, initialCreditBytes, messageBytesMax, uploadBytesPerMsMin } from "../limits.ts";
import { fromStatus, toClusterError } from "../wire/status.ts";
import type { TopicIds } from "../wire/topic-ids.ts";
import { decodeProduceResponse, encodeProduceRequest, type ProduceResponse } from "./produce-codec.ts";

/**
 * Called once per request, with one result per entry or a stream error (the outcome is then
 * unknown).
 */
export type ProduceDone = (outcome: readonly ProduceResult[] | ClusterError) => void;

export interface ProduceCallEvents {
  /** Called when `isReady` becomes true. */
  ready(): void;
  /** The final event, after every request has completed. `error` is undefined after a clean `end`. */
  closed(error: ClusterError | undefined): void;
}

export interface ProduceCall {
  /** Whether the stream is open, writable, has credit and is below `callerProduceInFlightMax`. */
  readonly isReady: boolean;
  /** Number of requests awaiting a response. */
  readonly inFlight: number;
  /** How long the oldest of them may take to upload on a slow link; 0 if there is none. */
  readonly uploadMsMax: number;
  /**
   * Requires `isReady`. Requests are appended in send order. The batches must not change until
   * `done` is called, which is immediate with acks=none.
   * @throws {ClusterError} MESSAGE_TOO_LARGE, without sending anything.
   */
  send(request: ProduceRequest, done: ProduceDone): void;
  /** Half-closes. The stream closes after the last response. */
  end(): void;
  /** Fails all requests in flight with an unknown outcome. `closed` follows. */
  cancel(): void;
}

export function openProduceCall(
  connection: MessageConnection,
  clock: Clock,
  topicIds: TopicIds,
  events: ProduceCallEvents,
): ProduceCall {
  return new ProduceCallStream(connection, clock, topicIds, events);
}

class ProduceCallStream implements ProduceCall, StreamEvents {
  readonly #topicIds: TopicIds;
  readonly #events: ProduceCallEvents;
  readonly #address: string;
  readonly #stream: OutgoingStream;
  readonly #inFlight: RequestsInFlight<ProduceDone>;
  #state: "open" | "ending" | "closed" = "open";
  #creditBytes = initialCreditBytes;
  #isWritable = true;
  #wasReady = true;
  /** Why the stream was cancelled locally; more specific than the resulting status. */
  #cause: ClusterError | undefined;

  constructor(connection: MessageConnection, clock: Clock, topicIds: TopicIds, events: ProduceCallEvents) {
    this.#topicIds = topicIds;
    this.#events = events;
    this.#address = connection.address;
    this.#inFlight = new RequestsInFlight(clock, {
      address: this.#address,
      receivedBytes: () => connection.receivedBytes ?? 0,
      cancel: (cause) => this.#cancelWith(cause),
      canRespond: () => true,
    });
    this.#stream = connection.open(produceMethod, this);
  }

  get isReady(): boolean {
    return (
      this.#state === "open" &&
      this.#isWritable &&
      this.#creditBytes > 0 &&
      this.#inFlight.size < callerProduceInFlightMax
    );
  }

  get uploadMsMax(): number {
    return this.#inFlight.oldestRequestBytes / uploadBytesPerMsMin;
  }

  get inFlight(): number {
    return this.#inFlight.size;
  }

  send(request: ProduceRequest, done: ProduceDone): void {
    invariant(this.isReady, "a produce request was sent on a stream that is not ready");
    const correlation = this.#inFlight.nextCorrelation();
    const { message, byteLength } = encodeProduceRequest(correlation, request, this.#topicIds);
    if (byteLength > messageBytesMax) {
      throw new ClusterError(
        "MESSAGE_TOO_LARGE",
        `a produce request of ${byteLength} bytes exceeds the message limit of ${messageBytesMax}`,
      );
    }
    this.#creditBytes -= byteLength;
    if (request.acks !== "none")
      this.#inFlight.add(correlation, request.entries.length, request.timeoutMs, done, byteLength);
    if (!this.#stream.write(message)) this.#isWritable = false;
    this.#wasReady = this.isReady;
    if (request.acks === "none") done([]);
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
    let response: ProduceResponse;
    try {
      response = decodeProduceResponse(bytes);
    } catch (error) {
      this.#cancelWith(toClusterError(error));
      return;
    }
    this.#creditBytes += response.creditBytes;
    for (const { correlation, results } of response.answers)
      this.#inFlight.take(correlation, results.length)?.(results);
    this.#notifyReady();
  }

  room(): void {
    this.#isWritable = true;
    this.#notifyReady();
  }

  /** Nothing to do: `closed` follows with the status. */
  ended(): void {}

  closed(status: StreamStatus): void {
    const isClean = status.status === "OK" && this.#state === "ending" && this.#inFlight.size === 0;
    const error = isClean ? undefined : (this.#cause ?? fromStatus(status, this.#address));
    this.#state = "closed";
    const pending = this.#inFlight.takeAll();
    if (error !== undefined) for (const done of pending) done(error);
    this.#events.closed(error);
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
