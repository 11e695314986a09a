// One connection's login: a SASL exchange, or the implicit session if another request comes first.
// Every failure closes the connection after its response. A connection whose token has expired stays
// open, and keeps its share sessions, until it sends a request that is not part of a login (KIP-368).

import { ClusterError, principalOf, type SaslMechanism } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { ClientServices, Gate, Login, Session } from "@varve/security";

export interface LoginOwner {
  /** Counts the connection against the listener's limit. @returns false if the limit is reached. */
  admit(): boolean;
  /** Closes the connection after the responses in flight. */
  fail(cause: string): void;
}

export interface LoginStep {
  readonly response: Uint8Array;
  /** The milliseconds within which the client must log in again (KIP-368); 0 for never. */
  readonly lifetimeMs: number;
}

interface SaslExchange {
  readonly login: Login<ClientServices>;
  readonly mechanism: string;
  /** Whether SASL messages have a size prefix but no request header, as after SaslHandshake v0. */
  readonly isRaw: boolean;
}

/**
 * The longest session lifetime that is reported. Java converts it to nanoseconds, which overflows for a token that
 * never really expires.
 */
const lifetimeMsMax = 2 ** 31 - 1;

export class ConnectionLogin {
  readonly #gate: Gate<ClientServices>;
  readonly #clock: Clock;
  readonly #owner: LoginOwner;
  readonly #onEnded = () => this.#owner.fail((this.#session!.ended.reason as Error).message);
  #session: Session<ClientServices> | undefined;
  /** The SASL exchange in progress, from a handshake until the login is complete. */
  #exchange: SaslExchange | undefined;
  /** The mechanism of a session that expires, and so may be renewed. */
  #renewableWith: string | undefined;

  constructor(gate: Gate<ClientServices>, clock: Clock, owner: LoginOwner) {
    this.#gate = gate;
    this.#clock = clock;
    this.#owner = owner;
  }

  get mechanisms(): readonly SaslMechanism[] {
    return this.#gate.mechanisms;
  }

  /** Whether the client may send requests. It may without a login if it has a certificate or needs none. */
  get isAuthenticated(): boolean {
    return this.#session !== undefined || this.#gate.isAuthenticated;
  }

  /** Undefined until the client has logged in, or has sent a request without a login. */
  get user(): string | undefined {
    return this.#session?.user;
  }

  get expectsRawMessage(): boolean {
    return this.#exchange?.isRaw === true;
  }

  /**
   * The session for a request that is not part of a login.
   * @throws {ClusterError}
   */
  session(): Session<ClientServices> {
    this.requireUnexpired();
    if (this.#session !== undefined && this.#exchange === undefined) return this.#session;
    try {
      if (this.#exchange !== undefined)
        throw illegalState("the client sent another request in the middle of its login");
      return this.#adopt(this.#gate.implicitSession());
    } catch (error) {
      const isMissing = this.#exchange === undefined && !this.isAuthenticated;
      throw this.#reject(error, isMissing ? "; check the client's security.protocol and sasl.mechanism" : "");
    }
  }

  /**
   * Checks that the connection's login has not expired.
   * @throws {ClusterError} SASL_AUTHENTICATION_FAILED
   */
  requireUnexpired(): void {
    const expiresMs = this.#session?.expiresMs;
    if (expiresMs === undefined || this.#clock.wallMs() < expiresMs) return;
    throw this.#reject(new ClusterError("SASL_AUTHENTICATION_FAILED", "the login has expired"));
  }

  /**
   * Starts a SASL exchange for a SaslHandshake request.
   * @throws {ClusterError} ILLEGAL_SASL_STATE or UNSUPPORTED_SASL_MECHANISM
   */
  handshake(mechanism: string, isRaw: boolean): void {
    try {
      if (this.#exchange !== undefined) throw illegalState("the client repeated SaslHandshake");
      if (this.#session !== undefined) {
        if (this.#renewableWith === undefined)
          throw illegalState(`the connection already acts as ${principalOf(this.#session.user)}`);
        if (isRaw || mechanism !== this.#renewableWith)
          throw illegalState(`re-authentication needs SaslHandshake v1 and the mechanism ${this.#renewableWith}`);
      }
      this.#exchange = { login: this.#gate.login(mechanism), mechanism, isRaw };
    } catch (error) {
      throw this.#reject(error);
    }
  }

  /**
   * Takes the client's next SASL message.
   * @throws {ClusterError} whose message may be sent to the client.
   */
  async authenticate(message: Uint8Array): Promise<LoginStep> {
    try {
      if (this.#exchange === undefined) throw illegalState("SaslAuthenticate must follow SaslHandshake");
      const { login, mechanism, isRaw } = this.#exchange;
      const { response, session } = await login.step(message);
      if (session === undefined) return { response, lifetimeMs: 0 };
      const { expiresMs } = this.#adopt(session);
      this.#exchange = undefined;
      this.#renewableWith = isRaw || expiresMs === undefined ? undefined : mechanism;
      const lifetimeMs =
        expiresMs === undefined ? 0 : Math.max(1, Math.min(expiresMs - this.#clock.wallMs(), lifetimeMsMax));
      return { response, lifetimeMs };
    } catch (error) {
      throw this.#reject(error);
    }
  }

  close(): void {
    this.#session?.ended.removeEventListener("abort", this.#onEnded);
    this.#gate.close();
  }

  #adopt(session: Session<ClientServices>): Session<ClientServices> {
    const previous = this.#session;
    if (previous !== undefined && previous.user !== session.user) {
      throw new ClusterError(
        "SASL_AUTHENTICATION_FAILED",
        `re-authentication must keep the user ${principalOf(previous.user)}`,
      );
    }
    session.ended.throwIfAborted();
    if (!this.#owner.admit())
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", "the broker has reached its limit of connections");
    previous?.ended.removeEventListener("abort", this.#onEnded);
    session.ended.addEventListener("abort", this.#onEnded);
    this.#session = session;
    return session;
  }

  #reject(error: unknown, hint = ""): unknown {
    if (error instanceof ClusterError) this.#owner.fail(error.message + hint);
    return error;
  }
}

function illegalState(message: string): ClusterError {
  return new ClusterError("ILLEGAL_SASL_STATE", message);
}
