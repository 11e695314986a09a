// The server's end of an HTTP/2 connection: its streams, receive window and timeouts.

import {
  constants,
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import type { Socket } from "node:net";
import {
  type ConnectionOwner,
  type ConnectionSecurity,
  formatAddress,
  type IncomingConnection,
  type IncomingStream,
  type ListenOptions,
  type PeerCertificate,
  type StreamEvents,
  type StreamStatus,
} from "@varve/runtime";
import { watchLiveness } from "../liveness.ts";
import {
  idleConnectionMs,
  lingerMsMax,
  sessionMegabytesMax,
  silenceMsMaxDefault,
  streamsPerConnectionWindow,
  unauthenticatedStreamsMax,
} from "../settings.ts";
import { Http2IncomingStream } from "./incoming-stream.ts";
import { initialWindowBytes, LoginWindow } from "./login-window.ts";
import type { PartialMessages } from "./partial-messages.ts";
import { ReadBuffers } from "./read-buffers.ts";
import { nghttp2ResetLimit, ResetBudget } from "./reset-budget.ts";

export type Accept = (stream: IncomingStream) => StreamEvents | StreamStatus;

export interface ListenerSettings {
  readonly receiveWindowBytes: number;
  /** Called when a peer has acked its connection's larger receive window. */
  readonly onWidened: () => void;
  readonly flushStallMsMax: number;
  readonly partialMessages: PartialMessages;
}

export interface IncomingConnectionOptions extends ListenOptions, ListenerSettings {
  readonly accept: Accept;
}

const disconnected: StreamStatus = { status: "UNAVAILABLE", message: "the server closed the connection" };

export class Http2IncomingConnection implements IncomingConnection {
  readonly address: string;
  readonly isTls: boolean;
  readonly certificate: PeerCertificate | undefined;
  readonly #socket: Socket;
  readonly #session: ServerHttp2Session;
  readonly #options: IncomingConnectionOptions;
  readonly #streams = new Set<Http2IncomingStream>();
  readonly #readBuffers = new ReadBuffers();
  readonly #resets = new ResetBudget();
  readonly #idleTimer: NodeJS.Timeout;
  readonly #owner: ConnectionOwner | undefined;
  /** Set until the owner reports a login, if the listener limits unauthenticated input. */
  #loginWindow: LoginWindow | undefined;
  #hasBulkStream = false;
  #isClosed = false;

  constructor(socket: Socket, security: ConnectionSecurity, options: IncomingConnectionOptions) {
    this.address = formatAddress(socket.remoteAddress, socket.remotePort);
    this.isTls = security.isTls;
    this.certificate = security.certificate;
    this.#socket = socket;
    this.#options = options;
    const { unauthenticatedBytesMax, streamsPerConnectionMax } = options;
    const streamsMax = unauthenticatedBytesMax === undefined ? Number.POSITIVE_INFINITY : unauthenticatedStreamsMax;
    const session = performServerHandshake(socket, {
      ...nghttp2ResetLimit,
      maxSessionMemory: sessionMegabytesMax,
      settings: { maxConcurrentStreams: Math.min(streamsPerConnectionMax, streamsMax) },
    });
    this.#session = session;
    const heldBytes = (): number =>
      [...this.#streams].reduce((bytes, stream) => bytes + stream.unauthenticatedBytes, 0);
    if (unauthenticatedBytesMax !== undefined)
      this.#loginWindow = new LoginWindow(session, unauthenticatedBytesMax, heldBytes);
    this.#idleTimer = setTimeout(() => this.#streams.size === 0 && this.drain(), idleConnectionMs).unref();
    // The socket's "close" follows every error.
    session.on("error", ignoreError);
    session.on("stream", (stream, headers) => this.#onStream(stream, headers));
    socket.on("close", () => {
      clearTimeout(this.#idleTimer);
      this.#owner?.closed();
    });
    watchLiveness(
      {
        socket: () => (socket.destroyed ? undefined : socket),
        isPinged: () => true,
        ping: () => this.#ping(),
        drop: () => socket.destroy(),
      },
      silenceMsMaxDefault,
    );
    this.#owner = options.onConnection?.(this);
  }

  /** Sends GOAWAY, and closes the connection after its last stream. */
  drain(): void {
    this.#session.close();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const stream of this.#streams) stream.finish(disconnected);
    this.drain();
    setTimeout(() => this.#socket.destroy(), lingerMsMax).unref();
  }

  #onStream(http2Stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    this.#readBuffers.watch(http2Stream);
    // "close" follows every error.
    http2Stream.on("error", ignoreError);
    http2Stream.on("close", () => {
      if (http2Stream.aborted || http2Stream.rstCode !== constants.NGHTTP2_NO_ERROR) this.#countReset();
    });
    // The peer can reset a stream in the packet that opens it.
    if (http2Stream.closed || http2Stream.destroyed) return void http2Stream.destroy();
    if (headers[":method"] !== "POST" || headers["content-type"]?.startsWith("application/grpc") !== true) {
      return http2Stream.respond({ ":status": 415 }, { endStream: true });
    }
    this.#checkLogin();
    if (this.#loginWindow !== undefined) {
      const release = this.#loginWindow.holdHeaders(headers);
      if (release === undefined) return this.#loginWindow.reject(http2Stream, headers);
      http2Stream.on("close", release);
    }
    const { messageBytesMax, flushStallMsMax, partialMessages, bulkMethods, accept } = this.#options;
    const unauthenticatedBytesMax = this.#loginWindow && this.#checkLogin;
    const stream = new Http2IncomingStream(http2Stream, headers, {
      connection: this,
      socket: this.#socket,
      messageBytesMax,
      unauthenticatedBytesMax,
      flushStallMsMax,
      partialMessages,
    });
    this.#streams.add(stream);
    http2Stream.on("close", () => {
      this.#streams.delete(stream);
      if (this.#streams.size === 0 && !this.#socket.destroyed) this.#idleTimer.refresh();
    });
    if (!this.#hasBulkStream && bulkMethods.includes(stream.method)) {
      this.#hasBulkStream = true;
      if (this.#loginWindow === undefined) this.#widen();
    }
    const result = this.#isClosed ? disconnected : accept(stream);
    if (isStatus(result)) stream.finish(result);
    else stream.start(result);
    this.#checkLogin();
  }

  #countReset(): void {
    if (this.#session.closed || this.#session.destroyed) return;
    const limit = this.#resets.charge(this.#loginWindow === undefined);
    if (limit === undefined) return;
    this.drain();
    this.#owner?.exceededResetLimit?.(limit);
  }

  #ping(): void {
    const session = this.#session;
    if (session.destroyed) return;
    // Node sends no pings after a GOAWAY, but the peer also acks empty settings.
    if (session.closed) session.settings({});
    else session.ping(ignoreError);
  }

  /**
   * Lifts the limits on unauthenticated input once the owner reports a login. Streams call it on any activity.
   * @returns the limit on a message if they still apply.
   */
  readonly #checkLogin = (): number | undefined => {
    const window = this.#loginWindow;
    if (window === undefined) return undefined;
    const { unauthenticatedBytesMax = 0, streamsPerConnectionMax } = this.#options;
    if (this.#owner?.isAuthenticated !== true || this.#session.destroyed) {
      window.renew();
      return Math.min(unauthenticatedBytesMax, initialWindowBytes);
    }
    this.#loginWindow = undefined;
    window.open();
    this.#session.settings({ maxConcurrentStreams: streamsPerConnectionMax });
    if (this.#hasBulkStream) this.#widen();
    return undefined;
  };

  /** HTTP/2's default window limits uploads to 64 KiB per round trip. */
  #widen(): void {
    const { receiveWindowBytes, onWidened } = this.#options;
    const grantedBytes = this.#session.state.effectiveLocalWindowSize ?? 0;
    this.#session.setLocalWindowSize(Math.max(grantedBytes, receiveWindowBytes * streamsPerConnectionWindow));
    // The setting also applies to streams that are already open (RFC 9113, 6.9.2).
    this.#session.settings({ initialWindowSize: receiveWindowBytes }, (error) => {
      if (!error) onWidened();
    });
  }
}

/** Both types have a `message`, but only a status has a string there. */
function isStatus(result: StreamEvents | StreamStatus): result is StreamStatus {
  return typeof result.message === "string";
}

function ignoreError(): void {}
