// A gRPC server directly on node:http2. Unary calls are streams too, since the wire format is the
// same.

import { lookup } from "node:dns/promises";
import { once } from "node:events";
import {
  createServer as createHttp2Server,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import { type AddressInfo, createServer, isIP, type Server, type Socket } from "node:net";
import {
  type IncomingStream,
  type ListenOptions,
  type MessageListener,
  type StreamEvents,
  type StreamStatus,
  splitAddress,
} from "@varve/runtime";
import { watchLiveness } from "../liveness.ts";
import { idleConnectionMs, sessionMegabytesMax, silenceMsMaxDefault, streamsPerConnectionWindow } from "../settings.ts";
import { Http2IncomingStream } from "./incoming-stream.ts";

type Accept = (stream: IncomingStream) => StreamEvents | StreamStatus;

export interface ListenerSettings {
  readonly receiveWindowBytes: number;
  /** Called when a peer has acked its connection's larger receive window. */
  readonly onWidened: () => void;
  readonly flushStallMsMax: number;
}

const closing: StreamStatus = { status: "UNAVAILABLE", message: "the listener is closing" };

/** Both types have a `message`, but only a status has a string there. */
function isStatus(result: StreamEvents | StreamStatus): result is StreamStatus {
  return typeof result.message === "string";
}

export class Http2Listener implements MessageListener {
  readonly #options: ListenOptions;
  readonly #accept: Accept;
  readonly #settings: ListenerSettings;
  readonly #methods: ReadonlySet<string>;
  /** Never listens: it is handed the sockets of `#servers`. */
  readonly #http2: Http2Server;
  readonly #servers: Server[] = [];
  readonly #sessions = new Map<Socket, ServerHttp2Session>();
  #port = 0;
  #closed: Promise<void> | undefined;

  private constructor(options: ListenOptions, accept: Accept, settings: ListenerSettings) {
    this.#options = options;
    this.#accept = accept;
    this.#settings = settings;
    this.#methods = new Set(options.methods);
    this.#http2 = createHttp2Server({
      maxSessionMemory: sessionMegabytesMax,
      settings: { maxConcurrentStreams: options.streamsPerConnectionMax },
    });
  }

  /**
   * Listens on every address of the host.
   * @throws if none can be bound.
   */
  static async bind(options: ListenOptions, accept: Accept, settings: ListenerSettings): Promise<Http2Listener> {
    const listener = new Http2Listener(options, accept, settings);
    try {
      await listener.#listen();
    } catch (cause) {
      throw new Error(`cannot listen on ${options.address}: ${(cause as Error).message}`, { cause });
    }
    return listener;
  }

  get address(): string {
    const { address } = this.#options;
    return `${address.slice(0, address.lastIndexOf(":"))}:${this.#port}`;
  }

  close(graceMs: number): Promise<void> {
    this.#closed ??= this.#close(graceMs);
    return this.#closed;
  }

  async #close(graceMs: number): Promise<void> {
    for (const server of this.#servers) server.close();
    const closed = [...this.#sessions.keys()].map((socket) => new Promise((resolve) => socket.once("close", resolve)));
    // Sends GOAWAY, and closes the connection after its last stream.
    for (const session of this.#sessions.values()) session.close();
    const timer = setTimeout(() => {
      for (const socket of this.#sessions.keys()) socket.destroy();
    }, graceMs);
    await Promise.all(closed);
    clearTimeout(timer);
    // Aborted streams fire `closed` a tick after their socket.
    await new Promise((resolve) => setImmediate(resolve));
  }

  async #listen(): Promise<void> {
    const { host, port } = splitAddress(this.#options.address);
    const addresses = isIP(host) === 0 ? await lookup(host, { all: true }) : [{ address: host }];
    let failure: unknown;
    this.#port = port;
    for (const { address } of addresses) {
      const server = createServer({ noDelay: true }, (socket) => this.#onConnection(socket));
      // A failed accept, such as EMFILE, loses only that connection.
      server.on("error", ignoreError);
      try {
        await once(server.listen({ host: address, port: this.#port }), "listening");
        this.#port = (server.address() as AddressInfo).port;
        this.#servers.push(server);
      } catch (error) {
        failure ??= error;
      }
    }
    if (this.#servers.length === 0) throw failure;
  }

  #onConnection(socket: Socket): void {
    // The peer reset the connection while it was in the backlog.
    if (socket.remoteAddress === undefined) return void socket.destroy();
    this.#http2.once("session", (session) => this.#serve(socket, session));
    this.#http2.emit("connection", socket);
  }

  #serve(socket: Socket, session: ServerHttp2Session): void {
    const peer = `${socket.remoteAddress}:${socket.remotePort}`;
    let streams = 0;
    let isWidened = false;
    const idleTimer = setTimeout(() => streams === 0 && session.close(), idleConnectionMs).unref();
    this.#sessions.set(socket, session);
    socket.on("close", () => {
      clearTimeout(idleTimer);
      this.#sessions.delete(socket);
    });
    session.on("stream", (stream, headers) => {
      // "close" follows every error.
      stream.on("error", ignoreError);
      // The peer can reset a stream in the packet that opens it.
      if (stream.closed || stream.destroyed) return void stream.destroy();
      streams += 1;
      stream.on("close", () => {
        streams -= 1;
        if (streams === 0 && !socket.destroyed) idleTimer.refresh();
      });
      if (!isWidened && this.#options.bulkMethods.includes(headers[":path"] ?? "")) {
        isWidened = true;
        this.#widen(session);
      }
      this.#onStream(stream, headers, peer);
    });
    watchLiveness(
      {
        socket: () => (socket.destroyed ? undefined : socket),
        isPinged: () => true,
        ping: () => void (session.destroyed || session.ping(ignoreError)),
        drop: () => socket.destroy(),
      },
      silenceMsMaxDefault,
    );
  }

  /** HTTP/2's default window limits uploads to 64 KiB per round trip. */
  #widen(session: ServerHttp2Session): void {
    const { receiveWindowBytes, onWidened } = this.#settings;
    session.setLocalWindowSize(receiveWindowBytes * streamsPerConnectionWindow);
    // The setting also applies to streams that are already open (RFC 9113, 6.9.2).
    session.settings({ initialWindowSize: receiveWindowBytes }, (error) => {
      if (!error) onWidened();
    });
  }

  #onStream(http2Stream: ServerHttp2Stream, headers: IncomingHttpHeaders, peer: string): void {
    if (headers[":method"] !== "POST" || headers["content-type"]?.startsWith("application/grpc") !== true) {
      return http2Stream.respond({ ":status": 415 }, { endStream: true });
    }
    const { messageBytesMax } = this.#options;
    const stream = new Http2IncomingStream(http2Stream, headers, {
      peer,
      messageBytesMax,
      flushStallMsMax: this.#settings.flushStallMsMax,
    });
    const result = this.#admit(stream);
    if (isStatus(result)) stream.finish(result);
    else stream.start(result);
  }

  #admit(stream: IncomingStream): StreamEvents | StreamStatus {
    if (!this.#methods.has(stream.method)) return { status: "UNIMPLEMENTED", message: `the server does not implement ${stream.method}` };
    return this.#closed === undefined ? this.#accept(stream) : closing;
  }
}

function ignoreError(): void {}
