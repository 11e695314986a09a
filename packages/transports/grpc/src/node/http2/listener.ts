// A gRPC server directly on HTTP/2. Unary calls are streams too, since the wire format is the same.

import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { type AddressInfo, createServer, isIP, type Server, type Socket } from "node:net";
import {
  type ConnectionSecurity,
  type ListenOptions,
  type MessageListener,
  plaintextConnection,
  type StreamStatus,
  splitAddress,
} from "@varve/runtime";
import { adoptSocket, clientSockets, peerSockets, type TlsAcceptor, tlsAcceptor } from "@varve/runtime/node";
import { initialWindowBytes } from "../session.ts";
import { explainMsMax } from "../settings.ts";
import { tlsFailure } from "../trailers.ts";
import {
  type Accept,
  Http2IncomingConnection,
  type IncomingConnectionOptions,
  type ListenerSettings,
} from "./incoming-connection.ts";

const closing: StreamStatus = { status: "UNAVAILABLE", message: "the listener is closing" };

export class Http2Listener implements MessageListener {
  readonly #options: IncomingConnectionOptions;
  readonly #servers: Server[] = [];
  readonly #connections = new Map<Socket, Http2IncomingConnection>();
  readonly #acceptor: TlsAcceptor | undefined;
  #port = 0;
  #closed: Promise<void> | undefined;

  private constructor(options: ListenOptions, accept: Accept, settings: ListenerSettings) {
    const methods = new Set(options.methods);
    const admit: Accept = (stream) => {
      if (!methods.has(stream.method))
        return { status: "UNIMPLEMENTED", message: `the server does not implement ${stream.method}` };
      return this.#closed === undefined ? accept(stream) : closing;
    };
    this.#options = { ...options, ...settings, accept: admit };
    const explain = (socket: Socket, cause: string): void => this.#explain(socket, cause);
    // A proxy for gRPC may offer both, so HTTP/2 comes first.
    const alpn = options.onHttp1 === undefined ? ["h2"] : ["h2", "http/1.1"];
    this.#acceptor =
      options.tls && tlsAcceptor(options.tls, { alpn, explain }, (socket, security) => this.#serve(socket, security));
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
    this.#acceptor?.close();
    const closed = [...this.#connections.keys()].map(
      (socket) => new Promise((resolve) => socket.once("close", resolve)),
    );
    for (const connection of this.#connections.values()) connection.drain();
    const timer = setTimeout(() => {
      for (const socket of this.#connections.keys()) socket.destroy();
    }, graceMs);
    await Promise.all(closed);
    clearTimeout(timer);
    // Aborted streams fire `closed` a tick after their socket.
    await new Promise((resolve) => setImmediate(resolve));
  }

  async #listen(): Promise<void> {
    const { host, port } = splitAddress(this.#options.address);
    const addresses = isIP(host) === 0 ? await lookup(host, { all: true }) : [{ address: host }];
    const { reusePort = false } = this.#options;
    let failure: unknown;
    this.#port = port;
    for (const { address } of addresses) {
      const server = createServer({ noDelay: true }, (socket) => this.#onConnection(socket));
      // A failed accept, such as EMFILE, loses only that connection.
      server.on("error", ignoreError);
      try {
        await once(server.listen({ host: address, port: this.#port, reusePort }), "listening");
        this.#port = (server.address() as AddressInfo).port;
        this.#servers.push(server);
      } catch (error) {
        failure ??= error;
      }
    }
    if (this.#servers.length === 0) throw failure;
  }

  #onConnection(socket: Socket): void {
    if (!(this.#options.isForPeers ? peerSockets : clientSockets).admit(socket)) return;
    if (this.#acceptor === undefined) this.#serve(socket, plaintextConnection);
    else this.#acceptor.handle(socket);
  }

  #serve(socket: Socket, security: ConnectionSecurity): void {
    // The peer reset the connection while it was in the backlog.
    if (socket.remoteAddress === undefined) return void socket.destroy();
    const { onHttp1 } = this.#options;
    const handOver = () => {
      this.#connections.delete(socket);
      adoptSocket(socket, security, onHttp1!);
    };
    const options = onHttp1 === undefined ? this.#options : { ...this.#options, handOver };
    this.#connections.set(socket, new Http2IncomingConnection(socket, security, options));
    socket.on("close", () => this.#connections.delete(socket));
  }

  /**
   * Fails a rejected connection's calls with the cause. A plaintext client cannot read a TLS alert,
   * and Node sends none for a certificate. The listener's owner never sees the connection.
   */
  #explain(socket: Socket, cause: string): void {
    const connection = new Http2IncomingConnection(socket, plaintextConnection, {
      ...this.#options,
      onConnection: undefined,
      onHttp1: undefined,
      unauthenticatedBytesMax: initialWindowBytes,
      accept: () => tlsFailure({ message: cause, reason: "encrypted" in socket ? "client-certificate" : undefined }),
    });
    setTimeout(() => connection.close(), explainMsMax).unref();
  }
}

function ignoreError(): void {}
