// Verifies JWTs against a JWKS, from a URL or a file.

import { ClusterError } from "@varve/model";
import type { JSONWebKeySet } from "jose";
import { loginFailure } from "../login/encoding.ts";
import type { VerifyToken } from "../login/exchange.ts";
import { readJwks } from "./jwks-source.ts";
import { SigningKeys, type SigningKeysOptions } from "./signing-keys.ts";

export interface JwtOptions extends Omit<SigningKeysOptions, "load"> {
  /** The URL of the keys that sign JWTs, with the scheme `https:`, `http:` or `file:`. */
  readonly jwksUrl: string;
  /** Returns the PEM text of the CAs to trust for the URL, instead of Node's. Called for each request. */
  readonly readCa?: (() => Promise<string>) | undefined;
  readonly issuer: string;
  readonly audience: readonly string[];
  /** The claim that must include one of `audience`. */
  readonly audienceClaim: string;
  /** The claim that holds the user name. */
  readonly userClaim: string;
}

/** The accepted JWT algorithms. All use public keys, so neither `none` nor an HMAC keyed with the public key passes. */
const algorithms = [
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "EdDSA",
  "Ed25519",
];
/** The clock skew that a JWT's times may have. Source: Kafka's sasl.oauthbearer.clock.skew.seconds. */
const clockSkewSeconds = 30;

/**
 * Creates a JWT verifier. Keys at a URL are fetched in the background, so that a broker can start while its
 * provider is down.
 * @throws {Error} if a file cannot be read as a JWKS.
 */
export async function jwtVerifier(options: JwtOptions): Promise<VerifyToken & Pick<SigningKeys, "findings">> {
  const { issuer, audience, audienceClaim, userClaim, readCa } = options;
  const { createLocalJWKSet, errors, jwtVerify } = await import("jose");
  const url = new URL(options.jwksUrl);
  const load = async () => createLocalJWKSet(parseJson(await readJwks(url, await readCa?.())));
  const keys = new SigningKeys({ ...options, load }, url.protocol === "file:" ? await load() : undefined);
  const checks = { algorithms, issuer, clockTolerance: clockSkewSeconds, requiredClaims: ["exp"] };

  const verify: VerifyToken = async (token, nowMs = Date.now()) => {
    const { payload } = await jwtVerify(token, keys.find, { ...checks, currentDate: new Date(nowMs) }).catch(
      (error: Error) => {
        if (error instanceof ClusterError) throw error;
        throw error instanceof errors.JWTExpired
          ? loginFailure("the token has expired")
          : invalidToken(error.message.slice(0, 200));
      },
    );
    const { [audienceClaim]: intended, [userClaim]: user } = payload;
    if (intended === undefined) {
      throw invalidToken(
        `it has no "${audienceClaim}" claim; the broker's sasl.oauthbearer.audience.claim.name can select another`,
      );
    }
    if (!audience.some((name) => (Array.isArray(intended) ? intended.includes(name) : intended === name))) {
      throw invalidToken(`its "${audienceClaim}" claim names no expected audience`);
    }
    if (typeof user !== "string") throw invalidToken(`it has no "${userClaim}" claim with a user name`);
    return {
      user,
      expiresMs: Math.min(Math.floor((payload.exp! + clockSkewSeconds) * 1_000), Number.MAX_SAFE_INTEGER),
    };
  };
  return Object.assign(verify, { findings: () => keys.findings() });
}

/** Parses a key set's JSON. `createLocalJWKSet` checks its shape. */
function parseJson(text: string): JSONWebKeySet {
  try {
    return JSON.parse(text.trim()) as JSONWebKeySet;
  } catch {
    throw new Error("the key set is not JSON");
  }
}

function invalidToken(problem: string): ClusterError {
  return loginFailure(`the token is not valid: ${problem}`);
}
