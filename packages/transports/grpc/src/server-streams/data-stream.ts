// What the server's produce and fetch streams share: the lifecycle, correlation ids, backpressure,
// and the timeouts for idle and stalled clients.

import type { ClusterApi } from "@varve/api";
import { ClusterError, type ErrorCode, type Failure, renewedSet } from "@varve/model";
import type { IncomingStream, StreamStatus } from "@varve/runtime";
import { initialCreditBytes } from "../limits.ts";
import { failedStatus, okStatus, toClusterError } from "../wire/status.ts";
import type { EncodedMessage } from "../wire/wire-writer.ts";
import { drainingStatus, type GrpcSession, type ServedContext, type ServedStream } from "./served-stream.ts";
import type { Throttle } from "./throttle.ts";
import type { RejectionReason } from "./transport-metrics.ts";

export interface DataStreamOptions {
  readonly stream: IncomingStream;
  readonly context: ServedContext;
  readonly session: GrpcSession;
  readonly onClosed: (stream: ServedStream) => void;
}

export abstract class DataStream implements ServedStream {
  protected readonly stream: IncomingStream;
  protected readonly context: ServedContext;
  protected readonly api: ClusterApi;
  protected readonly throttle: Throttle;
  protected readonly labels: { readonly method: "produce" | "fetch" };
  /** The correlation ids of the requests that await a response. */
  protected correlations: Set<number> = new Set();
  /**
   * The flow-control credit: the bytes that the sender of batches may still send. Negative if its last message
   * exceeded it.
   */
  protected creditBytes: number = initialCreditBytes;
  protected isWritable = true;
  protected isFinished = false;
  /** The monotonic time of the stream's last activity. */
  protected lastActivityMs: number;
  readonly #onClosed: (stream: ServedStream) => void;
  readonly #abort = new AbortController();
  /** The status with which the stream finishes after its last response. Set once it takes no more requests. */
  #finalStatus: StreamStatus | undefined;

  constructor({ stream, context, session, onClosed }: DataStreamOptions, method: "produce" | "fetch") {
    this.stream = stream;
    this.context = context;
    this.api = session.services.api;
    this.throttle = context.throttles.of(method === "produce" ? session.produceQuota : session.fetchQuota);
    this.labels = { method };
    this.lastActivityMs = context.clock.monotonicMs();
    this.#onClosed = onClosed;
  }

  /** Whether a request is waiting, running or has an unsent response. */
  protected abstract get isBusy(): boolean;
  /** Takes a message while the stream is open. */
  protected abstract receive(bytes: Uint8Array): void;
  /**
   * Decodes and starts one request.
   * @throws {ClusterError} if the stream must end.
   */
  protected abstract handleRequest(bytes: Uint8Array): void;
  /** Called when the transport is writable again, to send what backpressure has held back. */
  protected abstract resumeSending(): void;
  /**
   * Frees memory that a quiet stream does not need. Called by each periodic check for idle streams that leaves
   * this one open.
   */
  protected abstract trim(nowMs: number): void;
  /** Drops all requests. Called once, when the stream finishes or closes. */
  protected abstract dispose(): void;

  message(bytes: Uint8Array): void {
    if (!this.isFinished && this.#finalStatus === undefined) this.receive(bytes);
  }

  room(): void {
    this.isWritable = true;
    this.touch();
    this.resumeSending();
  }

  ended(): void {
    this.#finalStatus ??= okStatus;
    this.finishIfComplete();
  }

  closed(): void {
    this.#stop();
    this.#onClosed(this);
  }

  drain(status: StreamStatus = drainingStatus): void {
    this.#finalStatus = status;
    this.finishIfComplete();
  }

  sweep(nowMs: number): void {
    if (this.isFinished) return;
    const quietMs = nowMs - this.lastActivityMs;
    const { streamIdleMsMax, streamStallMsMax } = this.context.limits;
    if (!this.isWritable && quietMs >= streamStallMsMax) {
      this.reject("stalled", "THROTTLING_QUOTA_EXCEEDED", `the client read no response for ${streamStallMsMax} ms`);
    } else if (quietMs >= streamIdleMsMax && this.isIdle) {
      this.context.metrics.rejections.add(1, { reason: "idle" });
      this.finish({ status: "UNAVAILABLE", message: `the stream was idle for ${streamIdleMsMax} ms` });
    } else {
      this.trim(nowMs);
    }
  }

  /** Whether the stream has nothing to do until its client sends more. */
  protected get isIdle(): boolean {
    return !this.isBusy;
  }

  /** Whether the stream takes no more requests, and finishes after its last response. */
  protected get isEnding(): boolean {
    return this.#finalStatus !== undefined;
  }

  /** Aborts when the stream finishes or closes. */
  protected get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Runs `handleRequest`, and ends the stream if the request is malformed. */
  protected process(bytes: Uint8Array): void {
    try {
      this.handleRequest(bytes);
    } catch (error) {
      const { code, message } = toClusterError(error);
      this.reject("malformed", code, message);
    }
  }

  /**
   * Rejects a correlation id that a pending request already has.
   * @throws {ClusterError} INVALID_REQUEST
   */
  protected requireUnused(correlation: number): void {
    if (this.correlations.has(correlation))
      throw new ClusterError("INVALID_REQUEST", `correlation ${correlation} is already in flight`);
  }

  /** Frees a request's correlation id once its response is sent. */
  protected releaseCorrelation(correlation: number): void {
    this.correlations.delete(correlation);
    this.correlations = renewedSet(this.correlations);
  }

  protected write({ message, byteLength }: EncodedMessage): void {
    this.context.metrics.sentBytes.add(byteLength, this.labels);
    if (!this.stream.write(message)) this.isWritable = false;
  }

  protected touch(): void {
    this.lastActivityMs = this.context.clock.monotonicMs();
  }

  protected finishIfComplete(): void {
    if (this.#finalStatus !== undefined && !this.isBusy) this.finish(this.#finalStatus);
  }

  protected reject(reason: RejectionReason, code: ErrorCode, message: string): void {
    this.context.metrics.rejections.add(1, { reason });
    this.finish(failedStatus(code, message));
  }

  protected finish(status: StreamStatus): void {
    if (this.isFinished) return;
    this.#stop();
    this.stream.finish(status);
  }

  #stop(): void {
    if (this.isFinished) return;
    this.isFinished = true;
    this.dispose();
    this.#abort.abort();
  }
}

/** The results of a request that failed as a whole. */
export function failures(count: number, { code, message }: Failure): readonly { kind: "failed"; failure: Failure }[] {
  return new Array(count).fill({ kind: "failed", failure: { code, message } });
}
