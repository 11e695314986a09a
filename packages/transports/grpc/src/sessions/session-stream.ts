// A client stream that waits for its session token, and is reopened if the broker rejects it before
// its first response. That is safe: a produce stream responds before it ends if it ran any request,
// a unary call that has started runs to its end, and fetches and heartbeats may be repeated.

import {
  type Clock,
  type MessageConnection,
  type OutgoingMessage,
  type OutgoingStream,
  partsOf,
  releaseAll,
  retainAll,
  type StreamEvents,
  type StreamStatus,
  type Timer,
} from "@varve/runtime";
import type { LocalStatus } from "../wire/status.ts";
import type { HeldToken, TokenSource } from "./token-source.ts";

/**
 * The most session tokens that a stream tries: the current one, another connection's newer one, and one from this
 * connection's own login.
 */
const tokensMax = 3;
/**
 * The backoffs for retrying a full connection quota, since a broker may still count a connection that was just
 * closed.
 */
const quotaBackoffsMs = [50, 200, 750];

export interface SessionStreamHost {
  readonly connection: MessageConnection;
  readonly clock: Clock;
  /** The source of session tokens. Undefined if the client has no login. */
  readonly tokens: TokenSource | undefined;
  /** The streams that are not open on `connection`, which its `close` therefore misses. */
  readonly waiting: Set<OutgoingStream>;
}

export class SessionStream implements OutgoingStream {
  readonly #host: SessionStreamHost;
  readonly #method: string;
  readonly #events: StreamEvents;
  #stream: OutgoingStream | undefined;
  /** Everything written so far, retained until the first response. */
  #unanswered: OutgoingMessage[] | undefined = [];
  #rejectedTokens = 0;
  #quotaRetries = 0;
  #backoff: Timer | undefined;
  #renewal: Timer | undefined;
  #isFull = false;
  #isPaused = false;
  #isHalfClosed = false;
  #isCancelled = false;

  constructor(host: SessionStreamHost, method: string, events: StreamEvents) {
    this.#host = host;
    this.#method = method;
    this.#events = events;
    this.#authenticate();
  }

  write(message: OutgoingMessage): boolean {
    if (this.#unanswered !== undefined) retainAll(partsOf(message));
    this.#unanswered?.push(message);
    const hasCapacity = this.#stream?.write(message) ?? true;
    this.#isFull ||= !hasCapacity;
    return hasCapacity;
  }

  pause(): void {
    this.#isPaused = true;
    this.#stream?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#stream?.resume();
  }

  end(): void {
    this.#isHalfClosed = true;
    this.#stream?.end();
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#stream?.cancel();
    this.#backoff?.cancel();
    if (!this.#host.waiting.delete(this)) return;
    this.#host.clock.defer(() => this.#close({ status: "CANCELLED", message: "the call was cancelled" }));
  }

  #authenticate(): void {
    const { tokens, waiting } = this.#host;
    const token = tokens?.get(this.#rejectedTokens < tokensMax - 1);
    waiting.add(this);
    if (!(token instanceof Promise)) return this.#open(token);
    void token.then((result) => {
      if (this.#isCancelled) return;
      if ("status" in result) this.#retryOrClose(result);
      else this.#open(result);
    });
  }

  #open(token: HeldToken | undefined): void {
    const events: StreamEvents = {
      borrowsMessages: this.#events.borrowsMessages,
      awaitsNothing: () => this.#events.awaitsNothing?.() === true,
      message: (bytes) => {
        this.#releaseUnanswered();
        this.#events.message(bytes);
      },
      room: () => this.#drained(),
      ended: () => {
        if (this.#unanswered === undefined) this.#events.ended();
      },
      closed: (status) => this.#closed(status, token),
    };
    const { clock, connection, tokens, waiting } = this.#host;
    const stream = connection.open(this.#method, events, token?.header);
    this.#stream = stream;
    waiting.delete(this);
    // An expiring JWT ends the stream. A group member then has only its disconnect timeout to reopen it.
    if (token !== undefined)
      this.#renewal = clock.setTimer(Math.max(0, token.renewMs - clock.monotonicMs()), () => void tokens!.get(true));
    let hasCapacity = true;
    for (const message of this.#unanswered!) hasCapacity = stream.write(message) && hasCapacity;
    if (this.#isPaused) stream.pause();
    if (this.#isHalfClosed) stream.end();
    if (hasCapacity) this.#drained();
  }

  #releaseUnanswered(): void {
    if (this.#unanswered === undefined) return;
    for (const message of this.#unanswered) releaseAll(partsOf(message));
    this.#unanswered = undefined;
  }

  #drained(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#events.room();
  }

  #closed(status: StreamStatus, token: HeldToken | undefined): void {
    this.#stream = undefined;
    this.#renewal?.cancel();
    if (token === undefined || status.error !== "SASL_AUTHENTICATION_FAILED" || status.isTlsFailure)
      return this.#retryOrClose(status);
    token.isRevoked = true;
    this.#rejectedTokens += 1;
    if (this.#canReopen && this.#rejectedTokens < tokensMax) this.#authenticate();
    // The owner reopens a lost stream. Only that stream's login shows whether access is gone.
    else this.#close({ status: "UNAVAILABLE", message: status.message });
  }

  get #canReopen(): boolean {
    return this.#unanswered !== undefined && !this.#isCancelled;
  }

  #retryOrClose(status: LocalStatus): void {
    const backoffMs = quotaBackoffsMs[this.#quotaRetries++];
    if (status.reason !== "connection-quota" || !this.#canReopen || backoffMs === undefined) return this.#close(status);
    this.#host.waiting.add(this);
    this.#backoff = this.#host.clock.setTimer(backoffMs, () => this.#authenticate());
  }

  #close(status: LocalStatus): void {
    this.#host.waiting.delete(this);
    this.#releaseUnanswered();
    this.#events.closed(status);
  }
}
