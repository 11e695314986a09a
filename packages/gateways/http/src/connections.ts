// Tracks the listener's sockets: their TLS handshake, their login gate, and their number.

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { FairPool } from "@varve/gateway";
import { isLoopback } from "@varve/model";
import {
  type ConnectionSecurity,
  connectionMemory,
  formatAddress,
  type MemoryGate,
  plaintextConnection,
  type StateMemory,
  splitAddress,
} from "@varve/runtime";
import {
  clientSockets,
  type HttpSockets,
  interceptHttpSockets,
  setSocketIdle,
  type TlsAcceptor,
  tlsAcceptor,
} from "@varve/runtime/node";
import type { ClientConnection, Gate } from "@varve/security";
import type { RequestSource } from "./access/proxies.ts";
import { httpConnectionsMax, httpPipelinedRequestsMax, httpRequestsMax } from "./limits.ts";
import type { HttpGatewayOptions } from "./options.ts";
import { HttpError, writeProblem } from "./problem.ts";
import { onRequestEnd } from "./request-end.ts";

interface Connection {
  readonly security: ConnectionSecurity;
  /**
   * The connection's login state. It is created by the first request that needs a login, so that the console's
   * files have no login deadline.
   */
  gate: Gate<unknown> | undefined;
  /** The number of requests in progress. An upgraded connection keeps its request for good. */
  requests: number;
}

/** The estimated memory of an idle connection with its parser. */
const connectionBytes = { heap: 7_000, native: 4_000 };

export class Connections {
  readonly #options: Pick<HttpGatewayOptions, "gatekeeper" | "tls">;
  /** The open connections, oldest first. */
  readonly #open = new Map<Socket, Connection>();
  readonly #handedOver = new Set<Socket>();
  readonly #requests = new FairPool("HTTP requests and streams", httpRequestsMax);
  #handshakes: TlsAcceptor | undefined;
  #memory: MemoryGate | undefined;
  #isDraining = false;

  constructor(options: Pick<HttpGatewayOptions, "gatekeeper" | "tls">) {
    this.#options = options;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Counts the connections in the node's memory budget. While that is full, new ones replace idle ones. */
  chargeTo(memory: StateMemory): void {
    this.#memory = memory.gate("clients");
    memory.add(
      "clients",
      connectionMemory("HTTP", () => this.size, connectionBytes),
    );
  }

  /**
   * Intercepts the server's new connections, so that the connection limits and the TLS handshake apply before its
   * own handler sees them.
   */
  attach(server: Server): HttpSockets {
    const { tls } = this.#options;
    const sockets = interceptHttpSockets(server);
    const accept = (socket: Socket, security: ConnectionSecurity) => {
      if (!this.#add(socket, security)) return void socket.destroy();
      sockets.serve(socket);
    };
    const explain = (socket: Socket, cause: string) =>
      writeProblem(
        socket,
        new HttpError(400, "INVALID_REQUEST", cause, { advice: "Use https://, and trust the cluster's CA." }),
      );
    const handshakes = tls && tlsAcceptor(tls, { alpn: ["http/1.1"], explain }, accept);
    this.#handshakes = handshakes;
    server.on("connection", (raw) => {
      if (!clientSockets.admit(raw)) return;
      if (handshakes) handshakes.handle(raw);
      else accept(raw, plaintextConnection);
    });
    return sockets;
  }

  securityOf(socket: Socket): ConnectionSecurity {
    return this.#open.get(socket)?.security ?? plaintextConnection;
  }

  /**
   * Returns the object that holds a connection's login state. A request forwarded by a proxy gets one of its own,
   * which ends with it, because the proxy's next request may be another client's.
   * @throws {HttpError} if the socket has closed.
   */
  gateOf(response: ServerResponse, source: RequestSource): Gate<unknown> {
    const { socket } = response.req;
    const connection = this.#connectionOf(socket);
    if (connection.gate !== undefined && !source.isForwarded) return connection.gate;
    const gate = this.#options.gatekeeper.accept(clientOf(socket, connection.security, source), () => socket.destroy());
    if (source.isForwarded) onRequestEnd(response, () => gate.close());
    else connection.gate = gate;
    return gate;
  }

  /**
   * Stops managing a socket that has been upgraded to another protocol, whose gateway then counts, authenticates
   * and drains it. Only `destroyAll` still applies to it.
   * @throws {HttpError} if the socket has closed, or earlier requests are still writing to it.
   */
  handOver(socket: Socket, source: RequestSource): ClientConnection {
    const { security, requests } = this.#connectionOf(socket);
    if (requests > 0) throw new HttpError(400, "INVALID_REQUEST", "an upgrade must wait for the earlier responses");
    this.#remove(socket);
    this.#handedOver.add(socket);
    setSocketIdle(socket, false);
    return clientOf(socket, security, source);
  }

  /**
   * Counts a request against its user's or address's share until it ends.
   * @throws {PoolError}
   */
  admit(response: ServerResponse, holder: string): void {
    const lease = this.#requests.lease(holder);
    onRequestEnd(response, () => lease[Symbol.dispose]());
  }

  /** Counts a request until its response closes. */
  track({ socket }: IncomingMessage, response: ServerResponse): void {
    const connection = this.#open.get(socket);
    if (connection === undefined) return;
    connection.requests += 1;
    setSocketIdle(socket, false);
    if (connection.requests > httpPipelinedRequestsMax) socket.destroy();
    response.once("close", () => {
      connection.requests -= 1;
      setSocketIdle(socket, connection.requests === 0);
      if (this.#isDraining && connection.requests === 0) socket.destroySoon();
    });
  }

  /** Closes each connection once it has no request in progress. */
  drain(): void {
    this.#isDraining = true;
    this.#handshakes?.close();
    for (const [socket, { requests }] of this.#open) if (requests === 0) socket.destroySoon();
  }

  destroyAll(): void {
    for (const socket of [...this.#open.keys(), ...this.#handedOver]) socket.destroy();
  }

  #connectionOf(socket: Socket): Connection {
    const connection = this.#open.get(socket);
    if (connection !== undefined && !socket.destroyed && socket.remoteAddress !== undefined) return connection;
    throw new HttpError(400, "NETWORK_EXCEPTION", "the connection has closed");
  }

  #add(socket: Socket, security: ConnectionSecurity): boolean {
    const isAtLimit = this.size >= httpConnectionsMax;
    const hasReplaced = (isAtLimit || this.#memory?.wouldReject("new")) && this.#evict();
    if (!hasReplaced && (isAtLimit || this.#memory?.rejectionOfGrowth("a connection") !== undefined)) return false;
    this.#open.set(socket, { security, gate: undefined, requests: 0 });
    setSocketIdle(socket, true);
    // Each request in progress listens for the close, and `track` bounds their number.
    socket.setMaxListeners(0).once("close", () => this.#remove(socket));
    return true;
  }

  #evict(): boolean {
    for (const [socket, { requests }] of this.#open) {
      if (requests > 0) continue;
      this.#remove(socket.destroy());
      return true;
    }
    return false;
  }

  #remove(socket: Socket): void {
    this.#open.get(socket)?.gate?.close();
    this.#open.delete(socket);
    this.#handedOver.delete(socket);
  }
}

function clientOf(socket: Socket, security: ConnectionSecurity, source: RequestSource): ClientConnection {
  const address = formatAddress(socket.remoteAddress, socket.remotePort);
  const peer = { ...security, protocol: "http", address, isLoopback: isLoopback(splitAddress(address).host) } as const;
  if (!source.isForwarded) return peer;
  // A password must be private on both hops, and the proxy's certificate is not its client's login.
  const isHopPrivate = peer.isTls || peer.isLoopback;
  return {
    ...peer,
    address: formatAddress(source.ip),
    certificate: undefined,
    isTls: isHopPrivate && source.isTls,
    isLoopback: isHopPrivate && source.isLocal,
  };
}
