// Gives a connection's streams their session token. The connections to one broker share the latest
// token, but each runs its own login if there is none, so that a stalled connection blocks no other.

import type { MessageConnection } from "@varve/runtime";
import type { LocalStatus } from "../wire/status.ts";
import { callLogin, type LoginOptions, type SessionToken } from "./login-call.ts";

/** The part of a token's remaining lifetime after which a new stream logs in again. */
const renewalShare = 0.8;
/** A rejected login is not repeated sooner, which keeps a client below the broker's failure throttle. */
const rejectionMs = 1_000;

export interface HeldToken extends SessionToken {
  /** The monotonic time from which a new stream logs in again to renew the token. */
  renewMs: number;
  isRevoked: boolean;
}

/** The latest session token or rejected login, which all connections to one broker address share. */
export interface BrokerLogin {
  token?: HeldToken;
  rejection?: { readonly status: LocalStatus; readonly untilMs: number };
}

export class TokenSource {
  readonly #connection: MessageConnection;
  readonly #options: LoginOptions;
  readonly #shared: BrokerLogin;
  readonly #closing = new AbortController();
  /** The token from this connection's own login. */
  #own: HeldToken | undefined;
  #login: Promise<HeldToken | LocalStatus> | undefined;

  constructor(connection: MessageConnection, options: LoginOptions, shared: BrokerLogin) {
    this.#connection = connection;
    this.#options = options;
    this.#shared = shared;
  }

  /**
   * Returns a session token, synchronously if a fresh one is at hand.
   * @param mayShare false if the address may lead each connection to another broker.
   */
  get(mayShare: boolean): HeldToken | Promise<HeldToken | LocalStatus> {
    const nowMs = this.#options.clock.monotonicMs();
    const held = [this.#own, mayShare ? this.#shared.token : undefined].filter((token) => token?.isRevoked === false);
    const fresh = held.find((token) => nowMs < token!.renewMs);
    if (fresh !== undefined) return fresh;
    this.#login ??= this.#logIn(held.at(-1)).finally(() => {
      this.#login = undefined;
    });
    return this.#login;
  }

  close(): void {
    this.#closing.abort();
  }

  /**
   * Logs in for a new token.
   * @param previous is used until it expires if the renewal fails.
   */
  async #logIn(previous: HeldToken | undefined): Promise<HeldToken | LocalStatus> {
    const { clock } = this.#options;
    const shared = this.#shared;
    const recent =
      clock.monotonicMs() < (shared.rejection?.untilMs ?? Number.NEGATIVE_INFINITY) ? shared.rejection : undefined;
    const result = recent?.status ?? (await callLogin(this.#connection, this.#options, this.#closing.signal));
    const nowMs = clock.monotonicMs();
    const renewalOf = ({ expiresMs }: SessionToken) => nowMs + (expiresMs - nowMs) * renewalShare;
    if (!("status" in result)) {
      this.#own = { ...result, renewMs: renewalOf(result), isRevoked: false };
      shared.token = this.#own;
      return this.#own;
    }
    if (result.status === "CANCELLED" || result.isTlsFailure) return result;
    if (result.status === "UNAUTHENTICATED" && recent === undefined)
      shared.rejection = { status: result, untilMs: nowMs + rejectionMs };
    if (previous === undefined || previous.isRevoked || nowMs >= previous.expiresMs) return result;
    previous.renewMs = renewalOf(previous);
    return previous;
  }
}
