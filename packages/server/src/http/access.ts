// Authenticates and authorizes the requests of the HTTP listener.

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { clusterResource, type Failure, failureOf } from "@varve/model";
import { type ConnectionSecurity, formatAddress, plaintextConnection } from "@varve/runtime";
import type { Gate, Gatekeeper } from "@varve/security";

export class HttpAccess {
  readonly #gatekeeper: Gatekeeper<unknown>;
  readonly #security = new WeakMap<Socket, ConnectionSecurity>();
  /**
   * The login state of each socket. It is created by the first request that needs a login, so that probes have no
   * login deadline.
   */
  readonly #gates = new WeakMap<Socket, Gate<unknown>>();

  constructor(gatekeeper: Gatekeeper<unknown>) {
    this.#gatekeeper = gatekeeper;
  }

  /** Records a socket's TLS details. A socket counts as plaintext unless this is called. */
  secured(socket: Socket, security: ConnectionSecurity): void {
    this.#security.set(socket, security);
  }

  /** Authenticates an HTTP request, and returns a failure unless its caller may describe the cluster. */
  async checkDescribe({ socket, headers: { authorization } }: IncomingMessage): Promise<Failure | undefined> {
    if (socket.destroyed) return { code: "NETWORK_EXCEPTION", message: "the connection has closed" };
    const gate = this.#gates.get(socket) ?? this.#openGate(socket);
    try {
      const session = authorization === undefined ? gate.implicitSession() : await gate.headerSession(authorization);
      return session.permissions.check("describe", clusterResource);
    } catch (error) {
      return failureOf(error);
    }
  }

  #openGate(socket: Socket): Gate<unknown> {
    const address = formatAddress(socket.remoteAddress, socket.remotePort);
    const security = this.#security.get(socket) ?? plaintextConnection;
    const gate = this.#gatekeeper.accept({ ...security, protocol: "http", address }, () => socket.destroy());
    this.#gates.set(socket, gate);
    socket.once("close", () => gate.close());
    return gate;
  }
}
