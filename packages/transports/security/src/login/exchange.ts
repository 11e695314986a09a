// The contract between the authenticator and the server's side of a SASL mechanism.

import type { CallerDescription } from "@varve/api";

/** The result of a login. */
export interface Identity {
  readonly user: string;
  readonly mechanism: CallerDescription["mechanism"];
  /** The person who acts as `user` after an OpenID Connect login. */
  readonly person?: string | undefined;
  /** The id of a stored user, whose removal ends the session. Undefined for any other user. */
  readonly userId?: string | undefined;
  /** `UserDirectory.passwordVersion` at the login. The session and its tokens end when it changes. */
  readonly passwordVersion?: string | undefined;
  /** The key that signed the request. The session ends when it is deleted. */
  readonly accessKeyId?: string | undefined;
  /** When the login expires, in Unix milliseconds. */
  readonly expiresMs?: number | undefined;
}

/** The result of checking a password or a JWT. */
export interface Verified {
  readonly identity: Identity;
  /** False once the same secret needs another check: the password has changed, or the token's signing key may have. */
  isCurrent(): boolean;
}

/** What a valid token proves. */
export interface TokenClaims extends Pick<Identity, "user" | "person"> {
  /** When the login ends, in Unix time. */
  readonly expiresMs: number;
}

/**
 * Checks a JWT's signature and claims.
 * @param nowMs the wall time at which the token must be valid; by default the machine's.
 * @throws {ClusterError} SASL_AUTHENTICATION_FAILED, naming the cause but never the token.
 */
export type VerifyToken = (token: string, nowMs?: number) => Promise<TokenClaims>;

/** One login attempt, for the audit log and the throttle. */
export interface Attempt {
  readonly protocol: string;
  /** The client's IP address. */
  readonly host: string;
  /** How many bytes a gateway's client has sent, which may stay in memory while its login waits. */
  readonly receivedBytes: number;
  /** Returns true once nothing waits for the login's result any more, as after the connection has closed. */
  isAbandoned?: () => boolean;
  /** The user that the client claims to be, once known. */
  user: string | undefined;
  /**
   * Runs a check of a secret and counts its failure.
   * @param subject what is being guessed at: a user name, or a token.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED instead of running it.
   */
  throttled<Result>(subject: string, check: () => Promise<Result>): Promise<Result>;
}

/**
 * The server's side of a SASL exchange. It starts with the client's first message, yields challenges and is
 * resumed with their responses.
 */
export type ServerExchange = AsyncGenerator<
  Uint8Array,
  { readonly identity: Identity; readonly response: Uint8Array },
  Uint8Array
>;
