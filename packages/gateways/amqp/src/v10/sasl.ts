// The SASL layer (AMQP 1.0, 5.3): PLAIN (RFC 4616), ANONYMOUS and EXTERNAL.

import { type Connection, type Credentials, passwordOrToken } from "@varve/listener";
import { ClusterError, exactTextOf } from "@varve/model";
import { codes } from "./codec/descriptors.ts";
import { symbols, typed } from "./codec/encoder.ts";
import { encodeFrame } from "./codec/frames.ts";

const outcomeCodes = { ok: 0, auth: 1, temporary: 4 } as const;

export function mechanismsFrame({ needsCredentials, isTls }: Connection): Uint8Array {
  const implicit = needsCredentials ? [] : isTls ? ["EXTERNAL", "ANONYMOUS"] : ["ANONYMOUS"];
  return encodeFrame(0, codes.saslMechanisms, [symbols(["PLAIN", ...implicit])]);
}

export function outcomeFrame(failure?: ClusterError): Uint8Array {
  const isFinal = failure?.code === "SASL_AUTHENTICATION_FAILED";
  const code = outcomeCodes[failure === undefined ? "ok" : isFinal ? "auth" : "temporary"];
  return encodeFrame(0, codes.saslOutcome, [typed("ubyte", code)]);
}

/**
 * Parses a client's SASL response into credentials.
 * @throws {ClusterError}
 */
export function credentialsOf(mechanism: string, response: Uint8Array | undefined): Credentials {
  if (mechanism === "ANONYMOUS" || mechanism === "EXTERNAL") return { kind: "none" };
  if (mechanism !== "PLAIN")
    throw new ClusterError("SASL_AUTHENTICATION_FAILED", "the SASL mechanism must be PLAIN, ANONYMOUS or EXTERNAL");
  const [, user, password, extra] = (response && exactTextOf(response))?.split("\0") ?? [];
  if (user === undefined || password === undefined || extra !== undefined)
    throw new ClusterError("SASL_AUTHENTICATION_FAILED", "the SASL PLAIN response is malformed");
  return passwordOrToken(user, password);
}
