// The authorization code flow with PKCE, and the mapping of a person's groups to a user.

import { createHmac } from "node:crypto";
import { ClusterError, userNameBytesMax } from "@varve/model";
import * as openid from "openid-client";
import { loginFailure } from "../login/encoding.ts";
import type { TokenClaims } from "../login/exchange.ts";
import type { OidcLogins } from "../login/oidc.ts";
import { OidcProvider, type OidcProviderOptions } from "./oidc-provider.ts";

export interface OidcOptions extends OidcProviderOptions {
  readonly redirectUrl: string;
  /** The scopes to request besides `openid`. */
  readonly scopes: readonly string[];
  readonly personClaim: string;
  readonly groupsClaim: string;
  /** The rules that map a person's groups to a user. The first that names one of the groups applies. */
  readonly rules: readonly { readonly group: string; readonly user: string }[];
  readonly sessionMs: number;
}

type Claims = Readonly<Record<string, unknown>>;

export class OidcClient implements OidcLogins {
  readonly issuer: string;
  readonly redirectUrl: string;
  readonly #options: OidcOptions;
  readonly #provider: OidcProvider;

  constructor(options: OidcOptions) {
    this.issuer = options.issuer;
    this.redirectUrl = options.redirectUrl;
    this.#options = options;
    this.#provider = new OidcProvider(options);
  }

  async start(reauthenticate: boolean): Promise<{ readonly url: string; readonly verifier: string }> {
    const verifier = openid.randomPKCECodeVerifier();
    const url = openid.buildAuthorizationUrl(await this.#provider.client(), {
      redirect_uri: this.redirectUrl,
      scope: [...new Set(["openid", ...this.#options.scopes])].join(" "),
      code_challenge: await openid.calculatePKCECodeChallenge(verifier),
      code_challenge_method: "S256",
      state: derive(verifier, "state"),
      nonce: derive(verifier, "nonce"),
      ...(reauthenticate && { prompt: "login" }),
    });
    return { url: url.href, verifier };
  }

  async finish(query: string, verifier: string): Promise<TokenClaims> {
    const { personClaim, groupsClaim, rules, sessionMs, clock } = this.#options;
    const claims = await this.#redeem(query, verifier).catch((error: Error) => {
      throw failureOf(error);
    });
    const person = personOf(claims, personClaim);
    const groups = claimOf(claims, groupsClaim);
    if (groups === undefined) throw missingClaim(groupsClaim, "console.oidc.groups.claim.name");
    const names = new Set([groups].flat());
    const rule = rules.find(({ group }) => names.has(group));
    if (rule === undefined) throw loginFailure(`${person} is in no group of console.oidc.group.principals`);
    return { user: rule.user, person, expiresMs: Math.floor(clock.wallMs()) + sessionMs };
  }

  /** Returns the ID token's claims, completed from the UserInfo endpoint if a needed one is missing. */
  async #redeem(query: string, verifier: string): Promise<Claims> {
    const { personClaim, groupsClaim } = this.#options;
    const client = await this.#provider.client();
    const callback = new URL(this.redirectUrl);
    callback.search = query;
    const tokens = await openid.authorizationCodeGrant(client, callback, {
      pkceCodeVerifier: verifier,
      expectedState: derive(verifier, "state"),
      expectedNonce: derive(verifier, "nonce"),
      idTokenExpected: true,
    });
    const claims = tokens.claims()!;
    const isComplete = [personClaim, groupsClaim].every((name) => claimOf(claims, name) !== undefined);
    if (isComplete) return claims;
    if (claimOf(claims, groupsClaim) === undefined && isOverage(claims, groupsClaim)) throw tooManyGroups(groupsClaim);
    const { userinfo_endpoint: userInfoUrl } = client.serverMetadata();
    if (userInfoUrl === undefined) return claims;
    if (!this.#provider.isAllowed(userInfoUrl))
      throw unlistedUserInfo(claimOf(claims, personClaim) === undefined ? personClaim : groupsClaim);
    return { ...(await openid.fetchUserInfo(client, tokens.access_token, claims.sub)), ...claims };
  }
}

/**
 * Derives a login's state or nonce from its verifier. That makes a stolen code useless without the verifier, even
 * at a provider that ignores PKCE.
 */
function derive(verifier: string, purpose: "state" | "nonce"): string {
  return createHmac("sha256", verifier).update(purpose).digest("base64url");
}

/** Reads a claim by name or nested path. A name may have dots, as a URL does, so it is tried first. */
function claimOf(claims: Claims, name: string): unknown {
  return (
    claims[name] ?? name.split(".").reduce<unknown>((parent, key) => (parent as Claims | undefined)?.[key], claims)
  );
}

/**
 * Names the person of a login. Many providers let people enter any address, and flag it with `email_verified` or
 * `phone_number_verified` (OIDC Core, 5.1). Such a name is marked, and gets the subject, which cannot be chosen.
 */
function personOf(claims: Claims, personClaim: string): string {
  const name = claimOf(claims, personClaim);
  if (typeof name !== "string" || name === "" || name.length > userNameBytesMax)
    throw missingClaim(personClaim, "console.oidc.person.claim.name");
  const isVerified = claimOf(claims, `${personClaim}_verified`);
  // Some providers send the flag as a string.
  if (isVerified !== false && isVerified !== "false") return name;
  return `${name} (unverified, subject ${String(claims.sub).slice(0, userNameBytesMax)})`;
}

function missingClaim(name: string, setting: string): ClusterError {
  return loginFailure(`the identity provider sent no usable "${name}" claim; check console.oidc.scopes and ${setting}`);
}

/** Whether the token only points to a claim, as Entra's do for a person in over 200 groups (OIDC Core, 5.6.2). */
function isOverage(claims: Claims, name: string): boolean {
  return Object.hasOwn(Object(claimOf(claims, "_claim_names")), name);
}

function tooManyGroups(name: string): ClusterError {
  return loginFailure(
    `the identity provider left the "${name}" claim out of the token, as Entra does for a person in over 200 groups; ` +
      "use app roles with console.oidc.groups.claim.name=roles, or send only the groups that are assigned to the application",
  );
}

function unlistedUserInfo(name: string): ClusterError {
  return loginFailure(
    `the identity provider sent no usable "${name}" claim in the ID token, and its UserInfo endpoint is at another ` +
      "origin; have it put the claim in the token, or list that origin in console.oidc.endpoint.origins",
  );
}

function failureOf(error: Error): ClusterError {
  if (error instanceof openid.AuthorizationResponseError || error instanceof openid.ResponseBodyError) {
    const reason = [error.error, error.error_description].filter((text) => typeof text === "string").join(": ");
    // The browser's request has no secret, and Entra rejects an unknown scope in it as `invalid_client`.
    const isOfBrowser = error instanceof openid.AuthorizationResponseError;
    const isOfScope = error.error === "invalid_scope" || (isOfBrowser && error.error === "invalid_client");
    const advice = isOfScope ? "; check console.oidc.scopes" : "";
    return loginFailure(`the identity provider rejected the login: ${reason.slice(0, 200)}${advice}`);
  }
  // The library wraps the specific error in a generic one.
  const cause = error.cause instanceof Error ? error.cause : error;
  if (cause instanceof ClusterError) return cause;
  return loginFailure(`the identity provider's response is not valid: ${cause.message.slice(0, 200)}`);
}
