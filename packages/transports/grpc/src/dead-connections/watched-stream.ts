// A stream of a watched connection. It estimates how much of its output a slow link may still be carrying.

import {
  byteLengthOf,
  type MessageConnection,
  type OutgoingMessage,
  type OutgoingStream,
  type StreamEvents,
  type StreamStatus,
} from "@varve/runtime";

const deadStatus: StreamStatus = {
  status: "UNAVAILABLE",
  message: "the connection went silent, although the server responds on a new one",
};

export interface StreamWatcher {
  onWrite(): void;
  onClosed(stream: WatchedStream, isConnectionLost: boolean): void;
}

export class WatchedStream implements OutgoingStream, StreamEvents {
  /**
   * Whether the stream's connection was found dead, which turns the cancellation that follows into a retriable
   * failure.
   */
  isOnDeadConnection = false;
  readonly #stream: OutgoingStream;
  readonly #events: StreamEvents;
  readonly #watcher: StreamWatcher;
  /** The written bytes that would still be unsent on the slowest supported link. */
  #backlogBytes = 0;
  /** The size of the largest message written since `#backlogBytes` was last 0. */
  #largestBytes = 0;
  /** How many written bytes the server may have to receive before it sends its next response. */
  #awaitedBytes = 0;

  constructor(
    connection: MessageConnection,
    method: string,
    events: StreamEvents,
    authorization: string | undefined,
    watcher: StreamWatcher,
  ) {
    this.#events = events;
    this.#watcher = watcher;
    this.#stream = connection.open(method, this, authorization);
  }

  /** The written bytes that a slow link may still be carrying, and that the server may need before it responds. */
  get uploadBytes(): number {
    return Math.min(this.#backlogBytes, this.#awaitedBytes);
  }

  /** Records that enough time has passed for even the slowest supported link to send `bytes` more of this stream. */
  uploaded(bytes: number): void {
    this.#backlogBytes = Math.max(0, this.#backlogBytes - bytes);
    if (this.#backlogBytes === 0) this.#largestBytes = 0;
  }

  write(message: OutgoingMessage): boolean {
    const bytes = byteLengthOf(message);
    this.#backlogBytes += bytes;
    this.#awaitedBytes += bytes;
    if (bytes > this.#largestBytes) this.#largestBytes = bytes;
    this.#watcher.onWrite();
    return this.#stream.write(message);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  end(): void {
    this.#stream.end();
  }

  cancel(): void {
    this.#stream.cancel();
  }

  get borrowsMessages(): boolean | undefined {
    return this.#events.borrowsMessages;
  }

  awaitsNothing(): boolean {
    return this.#events.awaitsNothing?.() === true;
  }

  message(bytes: Uint8Array): void {
    // The server responds request by request, so the next response waits for one more at most.
    this.#awaitedBytes = this.#largestBytes;
    this.#events.message(bytes);
  }

  room(): void {
    this.#events.room();
  }

  ended(): void {
    this.#events.ended();
  }

  closed(status: StreamStatus): void {
    this.#watcher.onClosed(this, status.status === "UNAVAILABLE");
    this.#events.closed(this.isOnDeadConnection && status.status === "CANCELLED" ? deadStatus : status);
  }
}
