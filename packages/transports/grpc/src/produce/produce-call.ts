// Client side of a produce stream: pipelines requests within the server's credit.

import type { ProduceRequest, ProduceResult } from "@varve/api";
import { ClusterError, invariant, type TopicIds } from "@varve/model";
import { produceMethod } from "@varve/proto";
import type { Clock, MessageConnection } from "@varve/runtime";
import { type DataCall, type DataCallEvents, DataCallStream } from "../client-streams/data-call.ts";
import { callerProduceInFlightMax, initialCreditBytes, messageBytesMax, uploadBytesPerMsMin } from "../limits.ts";
import { encodeProduceRequest } from "./produce-codec.ts";
import { decodeProduceResponse, type ProduceResponse } from "./response-codec.ts";

/**
 * Called once per request, with one result per entry or a stream error (the outcome is then
 * unknown).
 */
export type ProduceDone = (outcome: readonly ProduceResult[] | ClusterError) => void;

/**
 * The client's side of a produce stream. It is ready while it has flow-control credit, and fewer than
 * `callerProduceInFlightMax` requests in flight.
 */
export interface ProduceCall extends DataCall {
  /** How long the oldest request may take to upload on a slow link; 0 if there is none. */
  readonly uploadMsMax: number;
  /**
   * Sends a produce request; `isReady` must be true. Requests are appended in send order. The batches must not
   * change until `done` is called, which is immediate with acks=none.
   * @throws {ClusterError} MESSAGE_TOO_LARGE, without sending anything.
   */
  send(request: ProduceRequest, done: ProduceDone): void;
}

export function openProduceCall(
  connection: MessageConnection,
  clock: Clock,
  topicIds: TopicIds,
  events: DataCallEvents,
): ProduceCall {
  return new ProduceCallStream(connection, clock, topicIds, events);
}

class ProduceCallStream extends DataCallStream<ProduceResponse, ProduceDone> implements ProduceCall {
  readonly #topicIds: TopicIds;
  #creditBytes = initialCreditBytes;

  constructor(connection: MessageConnection, clock: Clock, topicIds: TopicIds, events: DataCallEvents) {
    super(connection, clock, produceMethod, events);
    this.#topicIds = topicIds;
  }

  get isReady(): boolean {
    return this.isWritable && this.#creditBytes > 0 && this.inFlight < callerProduceInFlightMax;
  }

  get uploadMsMax(): number {
    return this.requests.oldestRequestBytes / uploadBytesPerMsMin;
  }

  send(request: ProduceRequest, done: ProduceDone): void {
    invariant(this.isReady, "a produce request was sent on a stream that is not ready");
    const correlation = this.requests.nextCorrelation();
    const { message, byteLength } = encodeProduceRequest(correlation, request, this.#topicIds);
    if (byteLength > messageBytesMax) {
      throw new ClusterError(
        "MESSAGE_TOO_LARGE",
        `a produce request of ${byteLength} bytes exceeds the message limit of ${messageBytesMax}`,
      );
    }
    this.#creditBytes -= byteLength;
    if (request.acks !== "none")
      this.requests.add(correlation, request.entries.length, request.timeoutMs, done, byteLength);
    this.write(message);
    if (request.acks === "none") done([]);
  }

  protected decode(bytes: Uint8Array): ProduceResponse {
    return decodeProduceResponse(bytes);
  }

  protected handleResponse({ creditBytes, answers }: ProduceResponse): void {
    this.#creditBytes += creditBytes;
    for (const { correlation, results } of answers) this.requests.take(correlation, results.length)?.(results);
  }

  protected fail(done: ProduceDone, error: ClusterError): void {
    done(error);
  }
}
