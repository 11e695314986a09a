// The TCP port over node:net, with optional TLS.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { formatAddress, splitAddress } from "../address.ts";
import type { TcpEvents, TcpNetwork, TcpSocket } from "../tcp.ts";
import { type ConnectionSecurity, plaintextConnection, type ServerTls } from "../tls.ts";
import { lookUpHost } from "./host-lookup.ts";
import { clientSockets, setSocketIdle } from "./socket-budget.ts";
import { SocketReader } from "./socket-reader.ts";
import { SocketWriter } from "./socket-writer.ts";
import { type TlsAcceptor, tlsAcceptor } from "./tls/acceptor.ts";
import { startTls } from "./tls/client.ts";
import { tcpSocketOf } from "./unsupported/tls-parent.ts";

/** The listen backlog, which is large enough to absorb a reconnect storm. The kernel caps it at net.core.somaxconn. */
const backlog = 65_535;
const socketOptions = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 };

export const nodeTcp: TcpNetwork = {
  async listen(address, accept, tls, rejectPlaintext, options) {
    const serve = (raw: Socket, security = plaintextConnection): void => {
      // The peer reset the connection while it was in the backlog.
      if (raw.remoteAddress === undefined) return void raw.destroy();
      const socket = new NodeSocket(raw, security);
      socket.start(accept(socket));
    };
    const explain = (raw: Socket): void => {
      if (tcpSocketOf(raw) !== raw) return sendAlert(raw);
      if (rejectPlaintext === undefined) return void raw.destroy();
      const socket = new NodeSocket(raw, plaintextConnection);
      socket.start(rejectPlaintext(socket));
    };
    const acceptor = tls && (tls.isUpgrade ? upgradeAcceptor(tls, accept) : tlsAcceptor(tls, { explain }, serve));
    const server = createServer(socketOptions, (raw) => {
      if (!clientSockets.admit(raw)) return;
      if (acceptor === undefined) serve(raw);
      else acceptor.handle(raw);
    });
    // A failed accept, such as EMFILE, loses only that connection.
    server.on("error", ignoreError);
    try {
      await once(server.listen({ ...splitAddress(address), backlog, ...options }), "listening");
    } catch (cause) {
      throw new Error(`cannot listen on ${address}: ${(cause as Error).message}`, { cause });
    }
    const { port } = server.address() as AddressInfo;
    const close = (): void => {
      server.close();
      acceptor?.close();
    };
    return { address: formatAddress(splitAddress(address).host, port), close };
  },

  async connect(address, events, signal, tls) {
    signal.throwIfAborted();
    const { host, port } = splitAddress(address);
    const raw = connect({ host, port, lookup: lookUpHost, ...socketOptions });
    const connected = tls ? startTls(raw, tls, { host, signal }) : once(raw, "connect", { signal }).then(() => raw);
    const socket = await connected.then(
      (stream) => new NodeSocket(stream, { isTls: tls !== undefined, certificate: undefined }),
      (cause: NodeJS.ErrnoException) => {
        raw.on("error", ignoreError).destroy();
        signal.throwIfAborted();
        throw new Error(`cannot connect to ${address}: ${cause.message || cause.code}`, { cause });
      },
    );
    socket.start(events);
    return socket;
  },
};

/** Wraps a connected socket that another server has let go of, as after an HTTP upgrade, as a `TcpSocket`. */
export function adoptSocket(raw: Socket, security: ConnectionSecurity, accept: (socket: TcpSocket) => TcpEvents): void {
  setSocketIdle(raw, false);
  const socket = new NodeSocket(raw.setKeepAlive(true, socketOptions.keepAliveInitialDelay), security);
  socket.start(accept(socket));
}

/** Accepts each connection at once, and hands it to the TLS acceptor at its `startTls`. */
function upgradeAcceptor(tls: ServerTls, accept: (socket: TcpSocket) => TcpEvents): TlsAcceptor {
  const upgrades = new WeakMap<Socket, (secured: Socket, security: ConnectionSecurity) => void>();
  const handshakes = tlsAcceptor(tls, {}, (secured, security) => {
    const raw = tcpSocketOf(secured);
    upgrades.get(raw)?.(secured, security);
    upgrades.delete(raw);
  });
  return {
    close: () => handshakes.close(),
    handle(raw) {
      if (raw.remoteAddress === undefined) return void raw.destroy();
      const socket = new NodeSocket(raw, plaintextConnection);
      const events = accept(Object.assign(socket, { startTls: () => handshakes.handle(raw) }));
      const closed = () => events.closed();
      raw.on("error", ignoreError).on("close", closed);
      upgrades.set(raw, (secured, security) => {
        raw.off("close", closed);
        socket.upgrade(secured, security);
        socket.start(events);
        events.secured?.();
      });
    },
  };
}

/** A fatal bad_certificate alert. Source: RFC 8446, 6. */
const badCertificateAlert = Uint8Array.of(21, 3, 3, 0, 2, 2, 42);

/**
 * Sends a bad_certificate alert to a rejected TLS client. Node cannot send one after the handshake, so it is
 * unencrypted. Java then fails with an authentication error, whereas it retries after a plain close.
 */
function sendAlert(socket: Socket): void {
  tcpSocketOf(socket).write(badCertificateAlert, () => socket.destroy());
}

class NodeSocket implements TcpSocket {
  readonly localAddress: string;
  readonly remoteAddress: string;
  security: ConnectionSecurity;
  #raw: Socket;
  #input: SocketReader;
  #output: SocketWriter;
  #isResetting = false;

  constructor(raw: Socket, security: ConnectionSecurity) {
    this.#input = new SocketReader(raw);
    this.security = security;
    this.#raw = raw;
    this.#output = new SocketWriter(raw, !security.isTls);
    this.localAddress = formatAddress(raw.localAddress, raw.localPort);
    this.remoteAddress = formatAddress(raw.remoteAddress, raw.remotePort);
  }

  /** Switches this connection to the TLS socket whose handshake has finished. Call it before `start`. */
  upgrade(secured: Socket, security: ConnectionSecurity): void {
    this.security = security;
    this.#raw = secured;
    this.#input = new SocketReader(secured);
    this.#output = new SocketWriter(secured, !security.isTls);
  }

  start(events: TcpEvents): void {
    const raw = this.#raw;
    // "close" follows every error.
    raw.on("error", ignoreError);
    const ended = (): void => {
      if (events.ended !== undefined) events.ended();
      // Pending writes are dropped, since the peer may never read them.
      else if (!raw.writableEnded) raw.destroy();
    };
    raw.on("close", () => events.closed());
    const data = (chunk: Uint8Array): void => {
      if (this.#output.isOpen && !this.#isResetting) events.data(chunk);
    };
    this.#input.start({ data, ended, nextBuffer: () => (this.#output.isOpen ? events.nextBuffer?.() : undefined) });
  }

  write(chunks: readonly Uint8Array[], done: () => void): void {
    this.#output.write(chunks, done);
  }

  tryWrite(chunks: readonly Uint8Array[]): number {
    return this.#output.tryWrite(chunks);
  }

  pause(): void {
    if (this.#output.isOpen) this.#input.pause();
  }

  resume(): void {
    this.#input.resume();
  }

  end(options?: { readonly waitsForPeer: boolean }): void {
    if (!this.#output.isOpen) return;
    // Discard input: closing with unread bytes sends a reset, which can drop the last writes.
    this.resume();
    this.#output.end(options?.waitsForPeer === true);
  }

  destroy(): void {
    this.#raw.destroy();
  }

  reset(): void {
    const tcp = tcpSocketOf(this.#raw);
    const resetNow = () => {
      // Node cannot reset a socket that is already shutting down.
      if (this.#raw.writable && !tcp.destroyed) tcp.resetAndDestroy();
      this.destroy();
    };
    if (tcp === this.#raw) return resetNow();
    // Closing the TCP handle from inside a TLS callback crashes Node if more input follows.
    this.#isResetting = true;
    setImmediate(resetNow);
  }
}

function ignoreError(): void {}
