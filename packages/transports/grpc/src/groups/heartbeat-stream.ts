// The server's end of a heartbeat stream, which multiplexes the long polls of many members.

import type { GroupApi } from "@varve/api";
import { ClusterError, hostOf } from "@varve/model";
import type { contract } from "@varve/proto";
import type { IncomingStream, StreamStatus } from "@varve/runtime";
import {
  busyStreamsShare,
  heartbeatsInProcessMax,
  heartbeatsPerStreamMax,
  quietStreamHeartbeatBytesMax,
  quietStreamHeartbeatsMax,
} from "../limits.ts";
import { drainingStatus, type ServedContext, type ServedStream } from "../server-streams/served-stream.ts";
import { failedStatus, okStatus, toClusterError } from "../wire/status.ts";
import {
  decodeHeartbeats,
  encodeResult,
  type HeartbeatResult,
  takeMessage,
  toHeartbeatRequest,
} from "./heartbeat-codec.ts";

const labels = { method: "heartbeat" } as const;

export class HeartbeatStream implements ServedStream {
  readonly #stream: IncomingStream;
  readonly #context: ServedContext;
  readonly #onClosed: (stream: ServedStream) => void;
  readonly #groups: GroupApi;
  readonly #clientHost: string | undefined;
  /**
   * The controller whose signal all the stream's heartbeats share. Its abort tells the coordinator that their
   * members disconnected.
   */
  readonly #lifetime = new AbortController();
  /**
   * The results that wait to be sent. The set is bounded, because the stream is not read while the transport is
   * full.
   */
  readonly #unsent = new Set<HeartbeatResult>();
  #pending = 0;
  #pendingBytes = 0;
  #isHalfClosed = false;
  #activeAtMs: number;
  #fullSinceMs: number | undefined;

  constructor(
    stream: IncomingStream,
    context: ServedContext,
    onClosed: (stream: ServedStream) => void,
    groups: GroupApi,
  ) {
    this.#stream = stream;
    this.#context = context;
    this.#onClosed = onClosed;
    this.#groups = groups;
    this.#clientHost = hostOf(stream.connection.address);
    this.#activeAtMs = context.clock.monotonicMs();
  }

  message(bytes: Uint8Array): void {
    if (this.#lifetime.signal.aborted) return;
    const { metrics } = this.#context;
    metrics.receivedBytes.add(bytes.length, labels);
    try {
      const heartbeats = decodeHeartbeats(bytes);
      metrics.requests.add(heartbeats.length, labels);
      for (const heartbeat of heartbeats) void this.#serve(heartbeat, Math.ceil(bytes.length / heartbeats.length));
    } catch (error) {
      const { code, message } = toClusterError(error);
      metrics.rejections.add(1, { reason: "malformed" });
      this.#finish(failedStatus(code, message));
    }
  }

  room(): void {
    this.#fullSinceMs = undefined;
    this.#flush();
    if (this.#fullSinceMs === undefined) this.#stream.resume();
  }

  ended(): void {
    // A transport can report a lost connection as a half-close first; `closed` follows in that case.
    this.#isHalfClosed = true;
    this.#flush();
  }

  closed(): void {
    this.#abort();
    this.#onClosed(this);
  }

  /**
   * Ends the stream without awaiting the heartbeats whose responses the coordinator is delaying. They would only
   * slow the shutdown, since their members must find another coordinator.
   */
  drain(status: StreamStatus = drainingStatus): void {
    this.#finish(status);
  }

  sweep(nowMs: number): void {
    if (this.#lifetime.signal.aborted) return;
    const { limits, metrics } = this.#context;
    if (nowMs - (this.#fullSinceMs ?? nowMs) >= limits.streamStallMsMax) {
      metrics.rejections.add(1, { reason: "stalled" });
      this.#finish(
        failedStatus("THROTTLING_QUOTA_EXCEEDED", `the client read no responses for ${limits.streamStallMsMax} ms`),
      );
    } else if (this.#pending === 0 && this.#unsent.size === 0 && nowMs - this.#activeAtMs >= limits.streamIdleMsMax) {
      metrics.rejections.add(1, { reason: "idle" });
      this.#finish({ status: "UNAVAILABLE", message: `the stream was idle for ${limits.streamIdleMsMax} ms` });
    }
  }

  /** Handles one heartbeat. Rejects only with errors that must reach the process boundary. */
  async #serve(heartbeat: contract.MemberHeartbeat, byteLength: number): Promise<void> {
    const { clock, heartbeats: total, metrics } = this.#context;
    const { signal } = this.#lifetime;
    this.#pending += 1;
    this.#pendingBytes += byteLength;
    total.count += 1;
    total.bytes.held += byteLength;
    let outcome: HeartbeatResult["outcome"];
    try {
      const isBusy = this.#pending > quietStreamHeartbeatsMax || this.#pendingBytes > quietStreamHeartbeatBytesMax;
      const fill = Math.max(total.count / heartbeatsInProcessMax, total.bytes.held / total.bytes.max);
      if (this.#pending > heartbeatsPerStreamMax || fill > (isBusy ? busyStreamsShare : 1)) {
        metrics.rejections.add(1, { reason: "in-flight" });
        throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", "too many heartbeats are pending");
      }
      outcome = {
        kind: "ok",
        value: await this.#groups.heartbeat(toHeartbeatRequest(heartbeat, this.#clientHost), signal),
      };
    } catch (error) {
      const { code, message, details } = toClusterError(error);
      outcome = { kind: "failed", failure: { code, message, ...(details && { details }) } };
    }
    this.#pending -= 1;
    this.#pendingBytes -= byteLength;
    total.count -= 1;
    total.bytes.held -= byteLength;
    if (signal.aborted) return;
    if (this.#unsent.size === 0) clock.defer(() => this.#flush());
    this.#unsent.add({ correlation: heartbeat.correlation, outcome });
  }

  #flush(): void {
    const { clock, metrics } = this.#context;
    this.#activeAtMs = clock.monotonicMs();
    while (this.#unsent.size > 0 && this.#fullSinceMs === undefined) {
      const parts = takeMessage(this.#unsent, encodeResult);
      const byteLength = parts.reduce((sum, part) => sum + part.length, 0);
      metrics.sentBytes.add(byteLength, labels);
      if (this.#stream.write(parts)) continue;
      this.#fullSinceMs = this.#activeAtMs;
      this.#stream.pause();
    }
    if (this.#isHalfClosed && this.#pending === 0 && this.#unsent.size === 0) this.#finish(okStatus);
  }

  #finish(status: StreamStatus): void {
    if (this.#lifetime.signal.aborted) return;
    this.#abort();
    this.#stream.finish(status);
  }

  #abort(): void {
    this.#unsent.clear();
    this.#lifetime.abort(new ClusterError("NETWORK_EXCEPTION", "the heartbeat stream ended"));
  }
}
