// The server's side of TLS for any listener: tells TLS from plaintext, runs the handshake and
// verifies the client's certificate.

import type { Socket } from "node:net";
import type { Server, TLSSocket } from "node:tls";
import { formatAddress } from "../../address.ts";
import { type ConnectionSecurity, plaintextConnection, type ServerTls, type TlsMaterial } from "../../tls.ts";
import { setSocketIdle } from "../socket-budget.ts";
import { serverWithPartialTrust } from "../unsupported/partial-trust.ts";
import { knowsTcpSockets, recordTcpSocket, tcpSocketOf } from "../unsupported/tls-parent.ts";
import { describeVerifyError, toPeerCertificate } from "./certificate.ts";
import { contextOptions, loadTls, opensslReason } from "./context.ts";

/** A connection that has not completed its handshake after this long is closed. */
const tlsHandshakeMsMax = 10_000;
/** The default of `ServerTls.pendingHandshakesMax`. */
const pendingHandshakesMax = 1_000;

/** The content type of the TLS record that starts every handshake. Source: RFC 8446, 5.1. */
const handshakeRecord = 22;
const noCertificate = "this listener requires a client certificate";

export interface TlsAcceptorOptions {
  readonly alpn?: string[];
  /**
   * Tells a rejected client why, in the listener's protocol, and closes the socket. Until then the
   * socket counts as a pending handshake. By default it is closed at once.
   */
  readonly explain?: (socket: Socket, cause: string) => void;
  readonly handshakeMsMax?: number;
}

export interface TlsAcceptor {
  /** Takes a new TCP connection that has not been read from. */
  handle(raw: Socket): void;
  /** Closes the connections that have not reached `accept`. */
  close(): void;
}

type Accept = (socket: Socket, security: ConnectionSecurity) => void;

export function tlsAcceptor(tls: ServerTls, options: TlsAcceptorOptions, accept: Accept): TlsAcceptor {
  return new Acceptor(tls, options, accept);
}

interface Pending {
  readonly address: string;
  readonly deadline: NodeJS.Timeout;
  isReported: boolean;
}

class Acceptor implements TlsAcceptor {
  readonly #tls: ServerTls;
  readonly #options: TlsAcceptorOptions;
  readonly #accept: Accept;
  /** The TLS handshakes in progress, by TCP socket, oldest first. */
  readonly #pending = new Map<Socket, Pending>();
  /** A TLS server for each set of certificates. None of them listens; each only holds the secure context. */
  readonly #servers = new WeakMap<TlsMaterial, Server>();
  #isClosed = false;

  constructor(tls: ServerTls, options: TlsAcceptorOptions, accept: Accept) {
    this.#tls = tls;
    this.#options = options;
    this.#accept = accept;
  }

  handle(raw: Socket): void {
    const { handshakeMsMax = tlsHandshakeMsMax } = this.#options;
    const pendingMax = this.#tls.pendingHandshakesMax?.() ?? pendingHandshakesMax;
    // "close" follows every error.
    raw.on("error", ignoreError);
    if (this.#isClosed || raw.remoteAddress === undefined) return void raw.destroy();
    while (this.#pending.size >= pendingMax) {
      this.#drop(this.#pending.keys().next().value!, `more than ${pendingMax} TLS handshakes are pending`);
    }
    const deadline = setTimeout(
      () => this.#drop(raw, `no TLS handshake within ${handshakeMsMax} ms`),
      handshakeMsMax,
    ).unref();
    this.#pending.set(raw, { address: formatAddress(raw.remoteAddress, raw.remotePort), deadline, isReported: false });
    setSocketIdle(raw, true);
    // Deferred, because Node reports a failed handshake only after it has closed the socket.
    raw.once("close", () => setImmediate(() => this.#forget(raw)));
    raw.once("readable", () => this.#onFirstBytes(raw));
  }

  close(): void {
    this.#isClosed = true;
    for (const raw of this.#pending.keys()) {
      this.#forget(raw);
      raw.destroy();
    }
  }

  #onFirstBytes(raw: Socket): void {
    const chunk: Buffer | null = raw.read();
    // A port probe closes without sending anything.
    if (chunk === null || raw.destroyed) return void raw.destroy();
    raw.unshift(chunk);
    if (chunk[0] === handshakeRecord) this.#startHandshake(raw);
    else if (this.#tls.allowPlaintext) this.#admit(raw, plaintextConnection);
    else this.#reject(raw, "this listener requires TLS, but the client connected without it");
  }

  #startHandshake(raw: Socket): void {
    let server: Server;
    try {
      server = this.#serverFor(raw, this.#tls.material());
    } catch (error) {
      return this.#drop(raw, `cannot load this listener's certificate: ${(error as Error).message}`);
    }
    server.emit("connection", raw);
  }

  #serverFor(raw: Socket, material: TlsMaterial): Server {
    if (knowsTcpSockets()) {
      const shared = this.#servers.get(material) ?? this.#createServer(material);
      this.#servers.set(material, shared);
      return shared;
    }
    // A server's events name no TCP socket, so this server gets only one connection.
    return this.#createServer(material)
      .prependListener("secureConnection", (socket) => recordTcpSocket(socket, raw))
      .prependListener("tlsClientError", (_, socket) => recordTcpSocket(socket, raw));
  }

  #createServer(material: TlsMaterial): Server {
    const requestCert = this.#tls.clientCertificate !== "none";
    const options = {
      // Node's default CAs must never vouch for a client. Bun rejects an empty CA, so it is set only if needed.
      ...contextOptions(requestCert ? { ...material, ca: material.ca ?? "" } : material),
      ALPNProtocols: this.#options.alpn,
      requestCert,
      // `#verify` rejects instead, because Node would not say why.
      rejectUnauthorized: false,
    };
    const { ca } = material;
    const server = ca === undefined ? loadTls().createServer(options) : serverWithPartialTrust(options, ca);
    server.on("secureConnection", (socket) => this.#verify(socket.on("error", ignoreError)));
    server.on("tlsClientError", (error, socket) => {
      const reason = opensslReason(error);
      if (reason !== undefined) this.#report(tcpSocketOf(socket), `the TLS handshake failed: ${reason}`);
      socket.destroy();
    });
    return server;
  }

  #verify(socket: TLSSocket): void {
    const serverName = socket.servername || undefined;
    const presented = socket.getPeerCertificate();
    // Node returns an empty object for no certificate, and null once the socket is destroyed.
    if (presented?.raw === undefined) {
      if (this.#tls.clientCertificate === "required") return this.#reject(socket, noCertificate);
      return this.#admit(socket, { isTls: true, certificate: undefined, serverName });
    }
    if (!socket.authorized) return this.#reject(socket, describeVerifyError("client", socket.authorizationError));
    const certificate = toPeerCertificate(presented);
    const cause = this.#tls.checkIdentity?.(certificate);
    if (cause === undefined) this.#admit(socket, { isTls: true, certificate, serverName });
    else this.#reject(socket, cause);
  }

  #admit(socket: Socket, security: ConnectionSecurity): void {
    const raw = tcpSocketOf(socket);
    this.#forget(raw);
    setSocketIdle(raw, false);
    if (!raw.destroyed && !socket.destroyed) this.#accept(socket, security);
  }

  #reject(socket: Socket, cause: string): void {
    const { explain } = this.#options;
    const raw = tcpSocketOf(socket);
    this.#report(raw, cause);
    if (explain === undefined || raw.destroyed || socket.destroyed) socket.destroy();
    else explain(socket, cause);
  }

  #drop(raw: Socket, cause: string): void {
    if (!raw.destroyed) this.#report(raw, cause);
    this.#forget(raw);
    raw.destroy();
  }

  #report(raw: Socket, cause: string): void {
    const pending = this.#pending.get(raw);
    if (pending === undefined || pending.isReported) return;
    pending.isReported = true;
    this.#tls.rejected(pending.address, cause);
  }

  #forget(raw: Socket): void {
    clearTimeout(this.#pending.get(raw)?.deadline);
    this.#pending.delete(raw);
  }
}

function ignoreError(): void {}
