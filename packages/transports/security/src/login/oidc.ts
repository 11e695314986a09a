// The contract of logins through an OpenID Connect provider: docs/decisions/0022-security.md.

import type { TokenClaims } from "./exchange.ts";

/** An OpenID Connect client. It keeps nothing between the two steps of a login, so any node can finish one. */
export interface OidcLogins {
  readonly issuer: string;
  /** The console's URL, to which the provider sends the browser back. */
  readonly redirectUrl: string;
  /**
   * Begins a login. The browser keeps `verifier` secret, and goes to `url`.
   * @param reauthenticate asks the provider not to reuse its own session.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE if the provider cannot be used.
   */
  start(reauthenticate: boolean): Promise<{ readonly url: string; readonly verifier: string }>;
  /**
   * Redeems the authorization code, and maps the person's groups to a user.
   * @param query the query string with which the browser came back.
   * @throws {ClusterError} SASL_AUTHENTICATION_FAILED, or as `start`.
   */
  finish(query: string, verifier: string): Promise<TokenClaims>;
}
