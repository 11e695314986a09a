// A client stream that waits for a TLS handshake or for a free slot, then replays its calls on the real stream.

import {
  byteLengthOf,
  type OutgoingMessage,
  type OutgoingStream,
  type StreamEvents,
  type StreamStatus,
  withoutLeases,
} from "@varve/runtime";
import { unsentBytesMax } from "../../limits.ts";
import { cancelledStatus } from "./outgoing-stream.ts";

export class WaitingStream implements OutgoingStream {
  readonly #events: StreamEvents;
  readonly #open: () => OutgoingStream;
  #stream: OutgoingStream | undefined;
  #messages: OutgoingMessage[] = [];
  #bytes = 0;
  #state: "open" | "half-closed" | "closed" = "open";
  #isPaused = false;

  /**
   * Creates a stream that waits for its connection.
   * @param open opens the real stream, with the same `events`.
   */
  constructor(events: StreamEvents, open: () => OutgoingStream) {
    this.#events = events;
    this.#open = open;
  }

  /** Opens the real stream, now that the connection is up. */
  start(): void {
    if (this.#state === "closed") return;
    const stream = this.#open();
    this.#stream = stream;
    if (this.#isPaused) stream.pause();
    let isWritable = true;
    for (const message of this.#messages.splice(0)) isWritable = stream.write(message);
    if (this.#state === "half-closed") stream.end();
    else if (isWritable && this.#bytes >= unsentBytesMax) this.#events.room();
  }

  /** Ends the stream with a status, because the connection has failed. */
  fail(status: StreamStatus): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#messages = [];
    process.nextTick(() => this.#events.closed(status));
  }

  write(message: OutgoingMessage): boolean {
    if (this.#stream !== undefined) return this.#stream.write(message);
    if (this.#state !== "open") return true;
    this.#messages.push(withoutLeases(message));
    this.#bytes += byteLengthOf(message);
    return this.#bytes < unsentBytesMax;
  }

  end(): void {
    if (this.#state === "open") this.#state = "half-closed";
    this.#stream?.end();
  }

  pause(): void {
    this.#isPaused = true;
    this.#stream?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#stream?.resume();
  }

  cancel(): void {
    if (this.#stream === undefined) this.fail(cancelledStatus);
    else this.#stream.cancel();
  }
}
