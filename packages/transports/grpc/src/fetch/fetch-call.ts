// Client side of a fetch stream: pipelines requests and grants credit as responses are released.

import type { FetchRequest, FetchResult } from "@varve/api";
import { ClusterError, invariant, type TopicIds } from "@varve/model";
import { fetchMethod } from "@varve/proto";
import type { Clock, MessageConnection } from "@varve/runtime";
import { type DataCall, type DataCallEvents, DataCallStream } from "../client-streams/data-call.ts";
import { fetchInFlightMax, fetchRunEntriesMin, initialCreditBytes } from "../limits.ts";
import { decodeFetchResponse, encodeFetchRequest, type FetchExtras, type FetchResponse } from "./fetch-codec.ts";
import { RunPacker, RunUnpacker, repeatableEntries, repeatableResults } from "./repeated-runs.ts";

/**
 * Called once per fetch request, with one result per entry or the error that closed the stream.
 * @param heldBytes the flow-control credit that the response uses up until it is passed to `release`; 0 on error.
 */
export type FetchDone = (outcome: readonly FetchResult[] | ClusterError, heldBytes: number) => void;

/**
 * Called with each response to a standing fetch but the last. The next one continues at the end of each partition.
 * @returns false to stop the fetch. Responses that are already on their way still arrive.
 */
export type FetchPushed = (results: readonly FetchResult[], heldBytes: number) => boolean;

interface FetchCallbacks {
  readonly done: FetchDone;
  readonly pushed: FetchPushed | undefined;
  isStopped: boolean;
}

/** The client's side of a fetch stream. It is ready while it has fewer than `fetchInFlightMax` requests in flight. */
export interface FetchCall extends DataCall {
  /**
   * Sends a fetch request; `isReady` must be true. The caller owns the returned batches, unless it has set
   * `borrowsMessages`.
   * @param pushed makes it a standing fetch, which the server may respond to many times before `done`.
   * @returns the request's correlation id.
   */
  send(request: FetchRequest, done: FetchDone, pushed?: FetchPushed): number;
  /**
   * Asks the server to send a pending fetch's last response now. Servers up to 0.5.0 still let it wait.
   * @returns false if the stream is not writable, so that the caller has to ask again.
   */
  stop(correlation: number): boolean;
  /** Reports the bytes of consumed responses, which gives the server flow-control credit to send as many more. */
  release(heldBytes: number): void;
}

const grantOnly: FetchRequest = { maxWaitMs: 0, minBytes: 0, maxBytes: 0, entries: [] };

/**
 * Opens a fetch stream.
 * @param windowBytes response bytes in transit or unreleased at which the server pauses; at least
 * `initialCreditBytes`.
 */
export function openFetchCall(
  connection: MessageConnection,
  clock: Clock,
  topicIds: TopicIds,
  windowBytes: number,
  events: DataCallEvents,
): FetchCall {
  invariant(
    windowBytes >= initialCreditBytes,
    `a fetch window of ${windowBytes} bytes is below the ${initialCreditBytes} bytes of initial credit`,
  );
  return new FetchCallStream(connection, clock, topicIds, windowBytes, events);
}

class FetchCallStream extends DataCallStream<FetchResponse, FetchCallbacks> implements FetchCall {
  readonly #topicIds: TopicIds;
  readonly #windowBytes: number;
  /** Response bytes received but not yet released. */
  #heldBytes = 0;
  /** The flow-control credit, in bytes, that is due to the server and has not been sent yet. */
  #ungrantedBytes: number;
  readonly #requests = new RunPacker(repeatableEntries);
  readonly #responses = new RunUnpacker(repeatableResults);
  /**
   * Whether a response has shown that the server remembers the previous request, so that the next one may omit the
   * entries that repeat.
   */
  #hasRuns = false;

  constructor(
    connection: MessageConnection,
    clock: Clock,
    topicIds: TopicIds,
    windowBytes: number,
    events: DataCallEvents,
  ) {
    super(connection, clock, fetchMethod, events);
    this.#topicIds = topicIds;
    this.#windowBytes = windowBytes;
    this.#ungrantedBytes = windowBytes - initialCreditBytes;
  }

  get isReady(): boolean {
    return this.isWritable && this.inFlight < fetchInFlightMax;
  }

  send(request: FetchRequest, done: FetchDone, pushed?: FetchPushed): number {
    invariant(this.isReady, "a fetch request was sent on a stream that is not ready");
    invariant(request.entries.length > 0, "a fetch request needs at least one entry");
    const correlation = this.requests.nextCorrelation();
    this.requests.add(correlation, request.entries.length, request.maxWaitMs, { done, pushed, isStopped: false });
    this.#write(correlation, request, pushed && "standing");
    return correlation;
  }

  stop(correlation: number): boolean {
    const callbacks = this.requests.get(correlation);
    if (callbacks === undefined || callbacks.isStopped) return true;
    if (!this.isWritable) return false;
    callbacks.isStopped = true;
    this.#write(correlation, grantOnly, "stop");
    return true;
  }

  release(heldBytes: number): void {
    invariant(heldBytes <= this.#heldBytes, () => `released ${heldBytes} bytes, but only ${this.#heldBytes} are held`);
    this.#heldBytes -= heldBytes;
    this.#ungrantedBytes += heldBytes;
    // Credit piggybacks on requests. Send it alone only if the server might run out.
    if (this.isWritable && this.#ungrantedBytes * 2 >= this.#windowBytes) this.#write(0, grantOnly);
  }

  /** Whether the server has flow-control credit, without which it cannot respond. */
  protected override get canRespond(): boolean {
    return this.#heldBytes + this.#ungrantedBytes < this.#windowBytes;
  }

  protected override resumeSending(): void {
    this.release(0);
  }

  protected decode(bytes: Uint8Array): FetchResponse {
    const response = decodeFetchResponse(bytes);
    if (response.runs === undefined) return response;
    this.#hasRuns = true;
    return { ...response, results: this.#responses.unpack(response.runs, response.results) };
  }

  protected handleResponse({ correlation, results, continues }: FetchResponse, byteLength: number): void {
    const callbacks = this.requests.take(correlation, results.length, continues);
    if (callbacks === undefined) return;
    this.#heldBytes += byteLength;
    if (!continues) return callbacks.done(results, byteLength);
    if (callbacks.pushed === undefined)
      return this.cancelWith(
        new ClusterError("INVALID_REQUEST", `fetch ${correlation} continues, but is not standing`),
      );
    // If the stream is full, the next push repeats this.
    if (!callbacks.pushed(results, byteLength)) this.stop(correlation);
  }

  protected fail({ done }: FetchCallbacks, error: ClusterError): void {
    done(error, 0);
  }

  #write(correlation: number, request: FetchRequest, flag?: FetchExtras["flag"]): void {
    const creditBytes = this.#ungrantedBytes;
    this.#ungrantedBytes = 0;
    const { entries } = request;
    const packed =
      entries.length < fetchRunEntriesMin ? undefined : this.#requests.pack(entries, entries, this.#hasRuns);
    const sent = packed === undefined ? request : { ...request, entries: packed.rest };
    this.write(encodeFetchRequest(correlation, sent, creditBytes, this.#topicIds, { runs: packed?.runs, flag }));
  }
}
