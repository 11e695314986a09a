// Client connection for data streams: gRPC on Varve's own HTTP/2 framing. It has no reconnect backoff,
// since its callers have their own.

import { connect as connectTcp, type Socket } from "node:net";
import type {
  ClientTls,
  ConnectOptions,
  MessageConnection,
  OutgoingStream,
  StreamEvents,
  StreamStatus,
} from "@varve/runtime";
import { splitAddress } from "@varve/runtime";
import { lookUpHost, TlsHandshakeError, tcpSocketOf } from "@varve/runtime/node";
import { failedStream } from "../failed-stream.ts";
import { FramedClientSession } from "../framing/client-session.ts";
import { watchLiveness } from "../liveness.ts";
import { lingerMsMax, silenceMsMaxDefault } from "../settings.ts";
import { secureSocket } from "../tls-dial.ts";
import { connectionFailure, tlsFailure } from "../trailers.ts";
import { Http2OutgoingStream } from "./outgoing-stream.ts";
import { WaitingStream } from "./waiting-stream.ts";

/** One TCP connection. After a GOAWAY it lives on until its streams have ended. */
interface Link {
  readonly socket: Socket;
  readonly session: FramedClientSession;
  readonly streams: Set<Http2OutgoingStream>;
  error: Error | undefined;
}

/** Time per address of a host name. Node's default would abandon an address that is merely far away. */
const addressAttemptMs = 2_000;

export class Http2Connection implements MessageConnection {
  readonly address: string;
  readonly #options: ConnectOptions;
  readonly #connectMsMax: number;
  readonly #links = new Set<Link>();
  #current: Link | undefined;
  /** The streams that wait for a TLS handshake, while one is running. */
  #waiting: WaitingStream[] | undefined;
  readonly #closing = new AbortController();

  constructor(address: string, options: ConnectOptions, connectMsMax: number) {
    this.address = address;
    this.#options = options;
    this.#connectMsMax = connectMsMax;
  }

  get receivedBytes(): number {
    // A TLS socket's counter moves only by whole records.
    return this.#current === undefined ? 0 : tcpSocketOf(this.#current.socket).bytesRead;
  }

  ping(): boolean {
    const link = this.#current;
    if (link === undefined || link.socket.destroyed) return this.#waiting !== undefined;
    link.session.ping();
    return true;
  }

  open(method: string, events: StreamEvents, authorization?: string): OutgoingStream {
    if (this.#closing.signal.aborted) return failedStream(`the connection to ${this.address} is closed`, events);
    try {
      if (this.#current === undefined || this.#current.session.isClosing) {
        const { tls } = this.#options;
        if (tls !== undefined) return this.#openAfterHandshake(tls, method, events, authorization);
        this.#current = this.#startSession(this.#dial());
      }
      return this.#openOn(this.#current, method, events, authorization);
    } catch (error) {
      // Node throws on a malformed address.
      return failedStream(`cannot connect: ${(error as Error).message}`, events);
    }
  }

  async close(): Promise<void> {
    this.#closing.abort();
    for (const stream of this.#waiting ?? []) stream.cancel();
    for (const { socket, session, streams } of this.#links) {
      for (const stream of streams) stream.cancel();
      if (socket.connecting) socket.destroy();
      else session.goAway();
      setTimeout(() => socket.destroy(), lingerMsMax).unref();
    }
    // Cancelled streams report `closed` on the next tick.
    await new Promise((resolve) => process.nextTick(resolve));
  }

  #openOn(link: Link, method: string, events: StreamEvents, authorization: string | undefined): OutgoingStream {
    const { socket, session, streams } = link;
    const request = session.request({
      ":method": "POST",
      ":scheme": "encrypted" in socket ? "https" : "http",
      ":path": method,
      ":authority": this.address,
      "content-type": "application/grpc",
      te: "trailers",
      authorization,
    });
    const stream = new Http2OutgoingStream(request, events, {
      messageBytesMax: this.#options.messageBytesMax,
      connectionError: () =>
        session.error !== undefined || socket.destroyed ? lossStatus(session.error ?? link.error) : undefined,
      onClosed: (closed) => {
        streams.delete(closed);
        // An idle connection does not keep the process alive.
        if (streams.size === 0) socket.unref();
      },
    });
    streams.add(stream);
    socket.ref();
    return stream;
  }

  #openAfterHandshake(
    tls: ClientTls,
    method: string,
    events: StreamEvents,
    authorization: string | undefined,
  ): OutgoingStream {
    if (this.#waiting === undefined) {
      const raw = this.#dial();
      this.#waiting = [];
      void this.#handshake(raw, tls, this.#waiting);
    }
    const stream = new WaitingStream(events, () => this.open(method, events, authorization));
    this.#waiting.push(stream);
    return stream;
  }

  async #handshake(raw: Socket, tls: ClientTls, waiting: readonly WaitingStream[]): Promise<void> {
    try {
      const socket = await secureSocket(raw, {
        address: this.address,
        tls,
        connectMsMax: this.#connectMsMax,
        closing: this.#closing.signal,
      });
      if (this.#closing.signal.aborted) return void socket.destroy();
      this.#current = this.#startSession(socket.unref());
    } catch (error) {
      const status = error instanceof TlsHandshakeError ? tlsFailure(error) : lossStatus(error as Error);
      for (const stream of waiting) stream.fail(status);
    } finally {
      this.#waiting = undefined;
    }
    for (const stream of waiting) stream.start();
  }

  #dial(): Socket {
    return connectTcp({
      ...splitAddress(this.address),
      noDelay: true,
      lookup: lookUpHost,
      autoSelectFamilyAttemptTimeout: addressAttemptMs,
    });
  }

  #startSession(socket: Socket): Link {
    const connectMsMax = this.#connectMsMax;
    const session = new FramedClientSession(socket, () => clearTimeout(connectTimer));
    const link: Link = { socket, session, streams: new Set(), error: undefined };
    const fail = (error: Error): void => {
      link.error ??= error;
      socket.destroy();
    };
    const connectTimer = setTimeout(
      () => fail(new Error(`no connection within ${connectMsMax} ms`)),
      connectMsMax,
    ).unref();
    socket.prependListener("error", fail);
    socket.on("close", () => {
      clearTimeout(connectTimer);
      this.#links.delete(link);
    });
    const { silenceMsMax = silenceMsMaxDefault } = this.#options;
    watchLiveness(
      {
        socket: () => (socket.destroyed ? undefined : socket),
        isPinged: () => link.streams.size > 0 && !socket.connecting,
        ping: () => session.ping(),
        drop: () => fail(new Error(`the server was silent for ${silenceMsMax} ms`)),
      },
      silenceMsMax,
    );
    this.#links.add(link);
    return link;
  }
}

function lossStatus(error: NodeJS.ErrnoException | undefined): StreamStatus {
  if (error === undefined) return { status: "UNAVAILABLE", message: "the connection was closed" };
  // When all addresses of a host fail, the error has a code but no message.
  return connectionFailure(error.message || String(error.code));
}
