// The server's end of an HTTP/2 connection: its streams, receive window and timeouts.

import { Buffer } from "node:buffer";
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
import { canServeHttp2, setSocketIdle } from "@varve/runtime/node";
import { sessionlessStreamsMax } from "../../limits.ts";
import { asksForOwnFraming, clientPreface } from "../framing/frames.ts";
import { FramedServerSession } from "../framing/server-session.ts";
import { watchLiveness } from "../liveness.ts";
import { NodeServerSession } from "../nghttp2/server-session.ts";
import { errorCodes, type Headers, initialWindowBytes, type ServerSession, type ServerStream } from "../session.ts";
import { idleConnectionMs, lingerMsMax, silenceMsMaxDefault, streamsPerConnectionWindow } from "../settings.ts";
import { Http1Bridge } from "./http1-bridge.ts";
import { Http2IncomingStream } from "./incoming-stream.ts";
import { LoginWindow } from "./login-window.ts";
import type { PartialMessages } from "./partial-messages.ts";
import type { PausedInput } from "./paused-input.ts";
import { ResetBudget } from "./reset-budget.ts";

export type Accept = (stream: IncomingStream) => StreamEvents | StreamStatus;

export interface ListenerSettings {
  readonly receiveWindowBytes: number;
  /** Called when a peer has acked its connection's larger receive window. */
  readonly onWidened: () => void;
  readonly flushStallMsMax: number;
  readonly partialMessages: PartialMessages;
  readonly pausedInput: PausedInput;
}

export interface IncomingConnectionOptions extends ListenOptions, ListenerSettings {
  readonly accept: Accept;
  /** Gets the socket, with its input unread, if the client speaks HTTP/1.1. */
  readonly handOver?: (() => void) | undefined;
}

const disconnected: StreamStatus = { status: "UNAVAILABLE", message: "the server closed the connection" };
/**
 * An HTTP/2 connection is closed, between two requests, once it has carried this many bytes of REST requests. They
 * do not log it in, and until a login node:http2 can grant only 1 GiB of flow-control credit.
 */
const bridgedBytesMax = 268_435_456;

export class Http2IncomingConnection implements IncomingConnection {
  readonly address: string;
  readonly isTls: boolean;
  readonly certificate: PeerCertificate | undefined;
  readonly #socket: Socket;
  /** The HTTP/2 session. Undefined until the client has sent something. */
  #session: ServerSession | undefined;
  readonly #options: IncomingConnectionOptions;
  readonly #streams = new Set<Http2IncomingStream>();
  readonly #resets = new ResetBudget();
  readonly #idleTimer: NodeJS.Timeout;
  readonly #owner: ConnectionOwner | undefined;
  /**
   * The limit on input before a login. Set until the owner reports one, if the listener limits unauthenticated
   * input.
   */
  #loginWindow: LoginWindow | undefined;
  /** The number of requests in progress that are not gRPC, and were passed to the HTTP/1.1 server (`onHttp1`). */
  #bridgedRequests = 0;
  #bridgedBytes = 0;
  #hasBulkStream = false;
  #isClosed = false;
  #isHandedOver = false;

  constructor(socket: Socket, security: ConnectionSecurity, options: IncomingConnectionOptions) {
    this.address = formatAddress(socket.remoteAddress, socket.remotePort);
    this.isTls = security.isTls;
    this.certificate = security.certificate;
    this.#socket = socket;
    this.#options = options;
    this.#idleTimer = setTimeout(() => this.#isUnused && this.drain(), idleConnectionMs).unref();
    this.#reportIdleness();
    // "close" follows every error.
    socket.on("error", ignore).once("readable", this.#onFirstBytes).on("close", this.#release);
    watchLiveness(
      {
        socket: () => (socket.destroyed || this.#isHandedOver ? undefined : socket),
        isPinged: () => true,
        ping: () => this.#session?.ping(),
        drop: () => socket.destroy(),
      },
      silenceMsMaxDefault,
    );
    this.#owner = options.onConnection?.(this);
  }

  /** Sends GOAWAY, and closes the connection after its last stream. */
  drain(): void {
    if (!this.#socket.destroyed) (this.#session ?? this.#startSession(!canServeHttp2())).goAway();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const stream of this.#streams) stream.finish(disconnected);
    this.drain();
    setTimeout(() => this.#socket.destroy(), lingerMsMax).unref();
  }

  get #isUnused(): boolean {
    return this.#streams.size + this.#bridgedRequests === 0;
  }

  /**
   * Reports whether the connection is idle. Streams without a login do not count, or health watches could keep all
   * users out.
   */
  #reportIdleness(): void {
    const hasCalls = this.#streams.size > 0 && this.#loginWindow === undefined;
    setSocketIdle(this.#socket, !hasCalls && this.#bridgedRequests === 0);
  }

  #requestEnded(): void {
    this.#loginWindow?.renew();
    this.#reportIdleness();
    if (this.#isUnused && !this.#socket.destroyed) this.#idleTimer.refresh();
  }

  readonly #release = (): void => {
    clearTimeout(this.#idleTimer);
    this.#owner?.closed();
  };

  /** Chooses the HTTP/2 implementation from the client's first bytes. */
  readonly #onFirstBytes = (): void => {
    const socket = this.#socket;
    const first: Buffer | null = socket.read();
    // A port probe closes without sending anything.
    if (first === null || socket.destroyed) return void socket.destroy();
    const { handOver } = this.#options;
    if (handOver !== undefined && isHttp1(first)) {
      this.#isHandedOver = true;
      this.#isClosed = true;
      socket.off("close", this.#release).unshift(first);
      this.#release();
      return handOver();
    }
    if (!canServeHttp2()) return this.#readPreface(first);
    const isOwn = asksForOwnFraming(first);
    socket.unshift(isOwn ? first.subarray(clientPreface.length) : first);
    this.#startSession(isOwn);
  };

  /**
   * Serves the client with Varve's own HTTP/2 implementation, whether or not it has asked for that, once its
   * preface has arrived, possibly in pieces.
   */
  #readPreface(received: Buffer): void {
    const socket = this.#socket;
    const start = received.subarray(0, clientPreface.length);
    if (!start.equals(clientPreface.subarray(0, start.length))) return void socket.destroy();
    if (start.length === clientPreface.length) {
      socket.unshift(received.subarray(start.length));
      return void this.#startSession(true);
    }
    socket.once("readable", () => {
      if (this.#session !== undefined) return;
      const more: Buffer | null = socket.read();
      if (more === null || socket.destroyed) socket.destroy();
      else this.#readPreface(Buffer.concat([received, more]));
    });
  }

  #startSession(isOwn: boolean): ServerSession {
    const socket = this.#socket.off("readable", this.#onFirstBytes);
    const { unauthenticatedBytesMax, streamsPerConnectionMax } = this.#options;
    const streamsMax = unauthenticatedBytesMax === undefined ? Number.POSITIVE_INFINITY : sessionlessStreamsMax;
    const session = new (isOwn ? FramedServerSession : NodeServerSession)(socket, {
      streamsMax: Math.min(streamsPerConnectionMax, streamsMax),
      onStream: (stream, headers) => this.#onStream(stream, headers),
      onReset: () => this.#countReset(),
    });
    this.#session = session;
    const heldBytes = (): number =>
      [...this.#streams].reduce((bytes, stream) => bytes + stream.unauthenticatedBytes, 0);
    if (unauthenticatedBytesMax !== undefined)
      this.#loginWindow = new LoginWindow(session, unauthenticatedBytesMax, heldBytes);
    return session;
  }

  #onStream(http2Stream: ServerStream, headers: Headers): void {
    if (headers[":method"] !== "POST" || headers["content-type"]?.startsWith("application/grpc") !== true) {
      if (this.#options.onHttp1 !== undefined) return this.#bridge(http2Stream, headers, this.#options.onHttp1);
      http2Stream.start({ data: ignore, ended: ignore, closed: ignore });
      return http2Stream.finish({ ":status": "415" }, () => http2Stream.reset(errorCodes.none));
    }
    this.#checkLogin();
    const releaseHeaders = this.#loginWindow === undefined ? ignore : this.#loginWindow.holdHeaders(headers);
    if (releaseHeaders === undefined) return this.#loginWindow!.reject(http2Stream, headers);
    const { messageBytesMax, flushStallMsMax, partialMessages, bulkMethods, accept } = this.#options;
    const unauthenticatedBytesMax = this.#loginWindow && this.#checkLogin;
    const stream = new Http2IncomingStream(http2Stream, headers, {
      connection: this,
      messageBytesMax,
      unauthenticatedBytesMax,
      flushStallMsMax,
      partialMessages,
      pausedInput: this.#options.pausedInput,
      onClosed: this.#forgetter(releaseHeaders),
    });
    this.#streams.add(stream);
    this.#reportIdleness();
    if (!this.#hasBulkStream && bulkMethods.includes(stream.method)) {
      this.#hasBulkStream = true;
      if (this.#loginWindow === undefined) this.#widen();
    }
    const result = this.#isClosed ? disconnected : accept(stream);
    if (isStatus(result)) stream.finish(result);
    else stream.start(result);
    this.#checkLogin();
  }

  #bridge(stream: ServerStream, headers: Headers, accept: NonNullable<ListenOptions["onHttp1"]>): void {
    const resumeDeadline = this.#owner?.suspendLoginDeadline?.();
    this.#checkLogin();
    this.#bridgedRequests += 1;
    this.#reportIdleness();
    const bridge = new Http1Bridge(stream, {
      localAddress: formatAddress(this.#socket.localAddress, this.#socket.localPort),
      remoteAddress: this.address,
      security: { isTls: this.isTls, certificate: this.certificate },
      onInput: (bytes) => {
        this.#bridgedBytes += bytes;
        // The HTTP/1.1 server bounds the bodies that it holds before a login.
        this.#loginWindow?.renew();
      },
      onClosed: () => {
        resumeDeadline?.();
        this.#bridgedRequests -= 1;
        this.#requestEnded();
        if (this.#isUnused && this.#bridgedBytes > bridgedBytesMax) this.drain();
      },
    });
    bridge.start(headers, accept);
  }

  #countReset(): void {
    if (this.#session!.isClosing) return;
    const limit = this.#resets.charge(this.#loginWindow === undefined);
    if (limit === undefined) return;
    this.drain();
    this.#owner?.exceededResetLimit?.(limit);
  }

  /**
   * Returns the callback for a closed stream. It is a method of its own, so that the closure does not retain the
   * headers.
   */
  #forgetter(releaseHeaders: () => void): (stream: Http2IncomingStream) => void {
    return (stream) => {
      releaseHeaders();
      this.#streams.delete(stream);
      this.#requestEnded();
    };
  }

  /**
   * Lifts the limits on unauthenticated input once the owner reports a login. Streams call it on any activity.
   * @returns the limit on a message if they still apply.
   */
  readonly #checkLogin = (): number | undefined => {
    const window = this.#loginWindow;
    if (window === undefined) return undefined;
    const { unauthenticatedBytesMax = 0, streamsPerConnectionMax } = this.#options;
    if (this.#owner?.isAuthenticated !== true || this.#socket.destroyed) {
      window.renew();
      return Math.min(unauthenticatedBytesMax, initialWindowBytes);
    }
    this.#loginWindow = undefined;
    this.#reportIdleness();
    window.open();
    this.#session!.limitStreams(streamsPerConnectionMax);
    if (this.#hasBulkStream) this.#widen();
    return undefined;
  };

  /** Enlarges the receive windows, since HTTP/2's default limits uploads to 64 KiB per round trip. */
  #widen(): void {
    const { receiveWindowBytes, onWidened } = this.#options;
    this.#session!.widen(receiveWindowBytes, receiveWindowBytes * streamsPerConnectionWindow, onWidened);
  }
}

/** Whether the bytes start like the name of a method, other than the PRI of HTTP/2's preface. */
function isHttp1(first: Buffer): boolean {
  const start = first.toString("latin1", 0, 3);
  return /^[A-Z]+$/.test(start) && !"PRI".startsWith(start);
}

/** Whether a result is a status. Both types have a `message`, but only a status has a string there. */
function isStatus(result: StreamEvents | StreamStatus): result is StreamStatus {
  return typeof result.message === "string";
}

function ignore(): void {}
