// A connection's logins: turns credentials into a session, and reports when that session ends.

import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Gate, Session } from "@varve/security";
import type { Credentials } from "./contract.ts";
import { unavailableWaitMsMax } from "./limits.ts";
import type { ConnectionOwner, ConnectionServices, HostSocket } from "./services.ts";

const unavailablePollMs = 50;

export class ConnectionLogin {
  session: Session<unknown> | undefined;
  readonly #services: ConnectionServices<never>;
  readonly #owner: ConnectionOwner;
  #gate: Gate<unknown>;
  /** Resolves when a TLS upgrade in progress ends, since a login may need its certificate. */
  #upgrade: PromiseWithResolvers<void> | undefined;
  #needsCredentials: boolean;
  #isClosed = false;

  constructor(services: ConnectionServices<never>, socket: HostSocket, owner: ConnectionOwner) {
    this.#services = services;
    this.#owner = owner;
    this.#gate = this.#openGate(socket);
    this.#needsCredentials = !this.#gate.isAuthenticated;
  }

  get isAuthenticated(): boolean {
    return this.#gate.isAuthenticated;
  }

  /** Whether the connection has ever been authenticated. It stays true after the session has ended. */
  get hasAuthenticated(): boolean {
    return !this.#needsCredentials || this.session !== undefined;
  }

  get needsCredentials(): boolean {
    return this.#needsCredentials;
  }

  get isUpgrading(): boolean {
    return this.#upgrade !== undefined;
  }

  beginUpgrade(): void {
    this.#upgrade = Promise.withResolvers();
  }

  endUpgrade(socket: HostSocket): void {
    if (this.#isClosed) return;
    this.#gate.close();
    this.#gate = this.#openGate(socket);
    this.#needsCredentials = !this.#gate.isAuthenticated;
    this.#upgrade?.resolve();
    this.#upgrade = undefined;
  }

  /**
   * Logs the connection in.
   * @param admit throws to reject a user whose credentials are valid.
   */
  async login(credentials: Credentials, admit: (user: string) => void): Promise<Session<unknown>> {
    if (this.#upgrade !== undefined) await this.#upgrade.promise;
    if (this.#services.unavailable() !== undefined) await this.#waitUntilAvailable();
    const session = await this.#sessionOf(credentials);
    if (this.#isClosed) return session;
    session.ended.throwIfAborted();
    if (session === this.session) return session;
    admit(session.user);
    this.session?.ended.removeEventListener("abort", this.#onEnded);
    this.session = session;
    session.ended.addEventListener("abort", this.#onEnded);
    return session;
  }

  readonly #onEnded = (): void => {
    const reason = this.session?.ended.reason as Error;
    this.#owner.failSoon({ kind: "login-ended", message: reason.message });
  };

  close(): void {
    this.#isClosed = true;
    this.session?.ended.removeEventListener("abort", this.#onEnded);
    this.#gate.close();
    this.#upgrade?.resolve();
  }

  #sessionOf(credentials: Credentials): Session<unknown> | Promise<Session<unknown>> {
    switch (credentials.kind) {
      case "password":
        return this.#gate.passwordSession(credentials.user, credentials.password);
      case "token":
        return this.#gate.tokenSession(credentials.token);
      case "signature":
        return this.#gate.signatureSession(credentials);
      case "none":
        return this.#gate.implicitSession();
    }
  }

  /**
   * Waits briefly until the node can serve the protocol. A new cluster reaches its feature level just after its
   * last node is ready.
   */
  async #waitUntilAvailable(): Promise<void> {
    const { clock, unavailable } = this.#services;
    for (let waitedMs = 0; ; waitedMs += unavailablePollMs) {
      const cause = unavailable();
      if (cause === undefined) return;
      if (waitedMs >= unavailableWaitMsMax || this.#isClosed) throw new ClusterError("BROKER_NOT_AVAILABLE", cause);
      await sleep(clock, unavailablePollMs);
    }
  }

  #openGate({ security, remoteAddress, isLoopback = true }: HostSocket): Gate<unknown> {
    const { gatekeeper, protocol } = this.#services;
    // These protocols have no login but a plain password. A direct connection without TLS gets this far
    // only on a loopback listener, or because the operator chose `insecure`.
    const connection = { ...security, protocol, address: remoteAddress, isLoopback, labels: this.#owner.labels };
    return gatekeeper.accept(connection, (message) =>
      this.#owner.failSoon({ kind: this.session === undefined ? "login-timeout" : "login-ended", message }),
    );
  }
}
