// The logins that browsers hold by cookie. They live in this process, and store no credentials.

import { Buffer } from "node:buffer";
import { setMaxListeners } from "node:events";
import { ClusterError } from "@varve/model";
import type { Clock, Entropy, Timer } from "@varve/runtime";
import type { Gate, Session } from "@varve/security";
import { browserLoginMs, browserLoginsMax, browserLoginsPerUserMax } from "../limits.ts";

interface Login {
  readonly user: string;
  /**
   * The person behind the login, if several people share its user. Each person has a separate limit on logins, so
   * that one cannot end the others'.
   */
  readonly person: string | undefined;
  /** When the login expires, in Unix milliseconds. */
  readonly expiresMs: number;
  readonly ending: AbortController;
  readonly expiry: Timer;
  readonly isPasswordCurrent: () => boolean;
  /** The login's session token. It is renewed on each use, and never leaves this process. */
  token: string;
}

export interface ResumedLogin {
  readonly session: Session<unknown>;
  readonly ended: AbortSignal;
  readonly expiresMs: number;
}

export class BrowserLogins {
  readonly #clock: Clock;
  readonly #entropy: Entropy;
  /** The active browser logins by id, oldest first. */
  readonly #logins = new Map<string, Login>();

  constructor({ clock, entropy }: { readonly clock: Clock; readonly entropy: Entropy }) {
    this.#clock = clock;
    this.#entropy = entropy;
  }

  /** Starts a browser login for a session. The returned `id` is the secret for the cookie. */
  begin(session: Session<unknown>): { readonly id: string; readonly expiresMs: number } {
    const { user, person } = session;
    const own = [...this.#logins].filter(([, login]) => login.user === user && login.person === person);
    if (own.length >= browserLoginsPerUserMax) this.end(own[0]![0], "the user has too many logins");
    if (this.#logins.size >= browserLoginsMax)
      this.end(this.#logins.keys().next().value, "the node has too many logins");
    const id = Buffer.from(this.#entropy.bytes(32)).toString("base64url");
    const nowMs = this.#clock.wallMs();
    const expiresMs = Math.min(nowMs + browserLoginMs, session.expiresMs ?? Number.POSITIVE_INFINITY);
    const ending = new AbortController();
    setMaxListeners(0, ending.signal);
    const expiry = this.#clock.setTimer(Math.max(0, expiresMs - nowMs), () => this.end(id, "the login has expired"));
    this.#logins.set(id, {
      user,
      person,
      expiresMs,
      ending,
      expiry,
      isPasswordCurrent: session.watchPassword(),
      token: session.token(),
    });
    return { id, expiresMs };
  }

  /**
   * Resumes the login that a cookie names.
   * @returns undefined if there is no such login, or it is no longer valid.
   */
  resume(id: string | undefined, gate: Gate<unknown>): ResumedLogin | undefined {
    const login = this.#logins.get(id ?? "");
    if (login === undefined) return undefined;
    if (!login.isPasswordCurrent()) return void this.end(id, "the user was removed, or has a new password");
    try {
      // Synchronous for a session token.
      const session = gate.headerSession(`Bearer ${login.token}`) as Session<unknown>;
      login.token = session.token();
      return { session, ended: login.ending.signal, expiresMs: login.expiresMs };
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "SASL_AUTHENTICATION_FAILED") throw error;
      this.end(id, error.message);
      return undefined;
    }
  }

  /** Ends a browser login, and the streams that were opened with it. */
  end(id: string | undefined, cause: string): void {
    const login = this.#logins.get(id ?? "");
    this.#logins.delete(id ?? "");
    login?.expiry.cancel();
    login?.ending.abort(new ClusterError("SASL_AUTHENTICATION_FAILED", cause));
  }

  close(): void {
    for (const id of [...this.#logins.keys()]) this.end(id, "this node is shutting down");
  }
}
