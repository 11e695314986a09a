// The client's end of a heartbeat stream. Heartbeats of one event loop turn share a message.

import type { GroupHeartbeatRequest, GroupHeartbeatResponse } from "@varve/api";
import { ClusterError } from "@varve/model";
import { groupMethods } from "@varve/proto";
import type { Clock, MessageConnection, OutgoingStream, StreamEvents, StreamStatus } from "@varve/runtime";
import { heartbeatsPerStreamMax } from "../limits.ts";
import { fromStatus, toClusterError } from "../wire/status.ts";
import { decodeResults, encodeHeartbeat, takeMessage } from "./heartbeat-codec.ts";

export class HeartbeatCall implements StreamEvents {
  readonly #address: string;
  readonly #clock: Clock;
  readonly #stream: OutgoingStream;
  readonly #pending = new Map<number, PromiseWithResolvers<GroupHeartbeatResponse>>();
  readonly #unsent = new Set<Uint8Array>();
  #lastCorrelation = 0;
  #isFull = false;
  #isClosed = false;

  constructor(connection: MessageConnection, clock: Clock) {
    this.#address = connection.address;
    this.#clock = clock;
    this.#stream = connection.open(groupMethods.Heartbeat.path, this);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Sends one member's heartbeat. An abort drops the response and keeps the stream, since closing it would
   * disconnect every member.
   */
  async send(request: GroupHeartbeatRequest, signal: AbortSignal): Promise<GroupHeartbeatResponse> {
    signal.throwIfAborted();
    if (this.#pending.size >= heartbeatsPerStreamMax) {
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `${this.#address}: ${heartbeatsPerStreamMax} heartbeats are already pending`,
      );
    }
    const correlation = ++this.#lastCorrelation >>> 0;
    const bytes = encodeHeartbeat(correlation, request);
    const response = Promise.withResolvers<GroupHeartbeatResponse>();
    const abort = () => response.reject(signal.reason);
    signal.addEventListener("abort", abort);
    this.#pending.set(correlation, response);
    if (this.#unsent.size === 0) this.#clock.defer(() => this.#flush());
    this.#unsent.add(bytes);
    try {
      return await response.promise;
    } finally {
      signal.removeEventListener("abort", abort);
      this.#pending.delete(correlation);
      this.#unsent.delete(bytes);
    }
  }

  message(bytes: Uint8Array): void {
    try {
      for (const { correlation, outcome } of decodeResults(bytes)) {
        const response = this.#pending.get(correlation);
        if (outcome.kind === "ok") response?.resolve(outcome.value);
        else response?.reject(new ClusterError(outcome.failure.code, outcome.failure.message, outcome.failure));
      }
    } catch (error) {
      this.#fail(
        new ClusterError(
          "NETWORK_EXCEPTION",
          `${this.#address}: invalid heartbeat response: ${toClusterError(error).message}`,
        ),
      );
      this.#stream.cancel();
    }
  }

  room(): void {
    this.#isFull = false;
    this.#flush();
  }

  ended(): void {}

  closed(status: StreamStatus): void {
    this.#fail(fromStatus(status, this.#address));
  }

  #flush(): void {
    while (this.#unsent.size > 0 && !this.#isFull)
      this.#isFull = !this.#stream.write(takeMessage(this.#unsent, (bytes) => bytes));
  }

  #fail(error: ClusterError): void {
    this.#isClosed = true;
    for (const response of this.#pending.values()) response.reject(error);
  }
}
