// Verifies JWTs against a JWKS, from a URL or a file.

import { readFile } from "node:fs/promises";
import { ClusterError } from "@varve/model";
import type { Logger } from "@varve/runtime";
import type { JWTVerifyGetKey } from "jose";
import { loginFailure } from "../login/encoding.ts";
import type { VerifyToken } from "../login/exchange.ts";

export interface JwtOptions {
  /** `https:`, `http:` or `file:`. */
  readonly jwksUrl: string;
  readonly issuer: string;
  readonly audience: readonly string[];
  /** The claim that holds the user name. */
  readonly userClaim: string;
  readonly logger: Logger;
}

/** Only public-key algorithms, so neither `none` nor an HMAC keyed with the public key passes. */
const algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "Ed25519"];
/** Source: Kafka's sasl.oauthbearer.clock.skew.seconds. */
const clockSkewSeconds = 30;
/** Keys are loaded again when they are this old, and after `cooldownMs` if a token names an unknown one. */
const keysMaxAgeMs = 600_000;
const cooldownMs = 10_000;
const fetchTimeoutMs = 5_000;

/**
 * A URL is first fetched when a token arrives, so that a broker can start while its provider is down.
 * @throws {Error} if a file cannot be read as a JWKS.
 */
export async function jwtVerifier({ jwksUrl, issuer, audience, userClaim, logger }: JwtOptions): Promise<VerifyToken> {
  const { createRemoteJWKSet, customFetch, errors, jwtVerify } = await import("jose");
  const url = new URL(jwksUrl);
  const isFile = url.protocol === "file:";
  const keys = createRemoteJWKSet(url, {
    cacheMaxAge: keysMaxAgeMs,
    cooldownDuration: cooldownMs,
    timeoutDuration: fetchTimeoutMs,
    ...(isFile && { [customFetch]: async () => new Response(await readFile(url, "utf8")) }),
  });
  if (isFile) await keys.reload();

  let failedAtMs = Number.NEGATIVE_INFINITY;
  const unavailable = () => new ClusterError("BROKER_NOT_AVAILABLE", "the broker cannot load the keys that sign tokens; see its log");
  const findKey: JWTVerifyGetKey = async (header, token) => {
    if (!keys.fresh && performance.now() - failedAtMs < cooldownMs) throw unavailable();
    try {
      return await keys(header, token);
    } catch (error) {
      if (error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWKSMultipleMatchingKeys) throw error;
      failedAtMs = performance.now();
      logger.warn("cannot load sasl.oauthbearer.jwks.endpoint.url", { error: error as Error });
      throw unavailable();
    }
  };

  return async (token) => {
    const options = { algorithms, issuer, audience: [...audience], clockTolerance: clockSkewSeconds, requiredClaims: ["exp"] };
    const { payload } = await jwtVerify(token, findKey, options).catch((error: Error) => {
      if (error instanceof ClusterError) throw error;
      throw loginFailure(
        error instanceof errors.JWTExpired ? "the token has expired" : `the token is not valid: ${error.message.slice(0, 200)}`,
      );
    });
    const user = payload[userClaim];
    if (typeof user !== "string") throw loginFailure(`the token is not valid: it has no "${userClaim}" claim with a user name`);
    return { user, expiresMs: Math.min(Math.floor((payload.exp! + clockSkewSeconds) * 1_000), Number.MAX_SAFE_INTEGER) };
  };
}
