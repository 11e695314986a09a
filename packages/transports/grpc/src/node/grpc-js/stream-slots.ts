// Makes the calls of a connection wait while it is at the server's limit of streams.

import type { ClientHttp2Session } from "node:http2";
import type { OutgoingStream, StreamEvents } from "@varve/runtime";
import { WaitingStream } from "../http2/waiting-stream.ts";

/** The limit on concurrent streams until the server's settings arrive, as RFC 9113 recommends. */
const streamsMaxAtFirst = 100;
/** Up to this many streams open without a look at the limit, which costs a search for the session. */
const uncheckedStreamsMax = 4;

/**
 * Keeps a client within the server's limit on concurrent streams. A node:http2 server frees a stream that the
 * client has closed only after the read that closed it. If the same read opens the next stream, the server counts
 * one too many, and resets it with ENHANCE_YOUR_CALM. nghttp2's own queue sends exactly that, so calls wait here,
 * until a ping shows that the read is over.
 */
export class StreamSlots {
  readonly #session: () => ClientHttp2Session | undefined;
  readonly #waiting = new Set<WaitingStream>();
  #open = 0;
  /** The streams that the client has closed, and that the server may still count. */
  #unconfirmed = 0;
  #isConfirming = false;

  constructor(session: () => ClientHttp2Session | undefined) {
    this.#session = session;
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /**
   * Opens a stream by calling `start`, now or once the server's limit on concurrent streams allows. Call `release`
   * when that stream has closed.
   */
  open(events: StreamEvents, start: () => OutgoingStream): OutgoingStream {
    if (!this.hasWaiting && this.#hasFreeSlot) {
      this.#open += 1;
      return start();
    }
    const waitingEvents: StreamEvents = {
      message: (bytes) => events.message(bytes),
      room: () => events.room(),
      ended: () => events.ended(),
      closed: (status) => {
        this.#waiting.delete(stream);
        events.closed(status);
      },
    };
    const stream = new WaitingStream(waitingEvents, () => {
      this.#open += 1;
      return start();
    });
    this.#waiting.add(stream);
    this.startWaiting();
    return stream;
  }

  /**
   * Stops counting a closed stream against the server's limit on concurrent streams.
   * @param isClosedByClient whether the client has sent the stream's last frame, as when it cancels.
   */
  release(isClosedByClient: boolean): void {
    this.#open -= 1;
    if (isClosedByClient) this.#unconfirmed += 1;
    this.startWaiting();
  }

  /** Starts the waiting calls that fit. Call when the server's limit may have risen. */
  startWaiting(): void {
    for (const stream of this.#waiting) {
      if (!this.#hasFreeSlot) return this.#confirm();
      this.#waiting.delete(stream);
      stream.start();
    }
  }

  cancelWaiting(): void {
    for (const stream of this.#waiting) stream.cancel();
    this.#waiting.clear();
  }

  get #hasFreeSlot(): boolean {
    const used = this.#open + this.#unconfirmed;
    return (
      used < uncheckedStreamsMax || used < (this.#session()?.remoteSettings.maxConcurrentStreams ?? streamsMaxAtFirst)
    );
  }

  #confirm(): void {
    const count = this.#unconfirmed;
    if (count === 0 || this.#isConfirming) return;
    this.#isConfirming = true;
    const confirmed = () => {
      this.#isConfirming = false;
      this.#unconfirmed -= count;
      this.startWaiting();
    };
    // The frames that close the streams must leave before the ping.
    setImmediate(() => {
      const session = this.#session();
      if (session === undefined) confirmed();
      else session.ping(confirmed);
    });
  }
}
