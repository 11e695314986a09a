// A stream whose authorization header is still being verified, or whose handler is loading. It stays
// paused until then, and afterwards forwards its events to the method's handler.

import type { IncomingStream, StreamEvents, StreamStatus } from "@varve/runtime";
import { drainingStatus, type ServedStream } from "../server-streams/served-stream.ts";

export class PendingStream implements ServedStream {
  readonly #stream: IncomingStream;
  readonly #onClosed: (stream: ServedStream) => void;
  /** The messages that arrived before the stream got its handler. A paused stream delivers at most one more. */
  readonly #messages: Uint8Array[] = [];
  #handler: StreamEvents | undefined;
  #isHalfClosed = false;
  #isFinished = false;

  /**
   * Pauses a stream until its session is verified.
   * @param onClosed called when the stream closes or gets its handler.
   */
  constructor(stream: IncomingStream, onClosed: (stream: ServedStream) => void) {
    this.#stream = stream;
    this.#onClosed = onClosed;
    stream.pause();
  }

  get borrowsMessages(): boolean {
    return this.#handler?.borrowsMessages === true;
  }

  /**
   * Hands the stream to its handler.
   * @param admit returns the handler, or a status to reject the stream. Not called if the stream has ended.
   */
  start(admit: () => StreamEvents | StreamStatus): void {
    if (this.#isFinished) return;
    const handler = admit();
    if ("status" in handler) return this.drain(handler);
    this.#handler = handler;
    this.#onClosed(this);
    this.#stream.resume();
    for (const message of this.#messages.splice(0)) handler.message(message);
    if (this.#isHalfClosed) handler.ended();
  }

  message(bytes: Uint8Array): void {
    if (this.#handler !== undefined) this.#handler.message(bytes);
    else if (!this.#isFinished) this.#messages.push(bytes);
  }

  room(): void {
    this.#handler?.room();
  }

  ended(): void {
    this.#isHalfClosed = true;
    this.#handler?.ended();
  }

  closed(status: StreamStatus): void {
    this.#isFinished = true;
    if (this.#handler === undefined) this.#onClosed(this);
    else this.#handler.closed(status);
  }

  drain(status: StreamStatus = drainingStatus): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#stream.finish(status);
  }

  /** Ignores the periodic check for idle streams, since the verification that the stream waits for always settles. */
  sweep(): void {}
}
