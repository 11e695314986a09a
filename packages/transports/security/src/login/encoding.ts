// UTF-8 and base64 for login messages. Decoding is strict.

import { ClusterError, exactTextOf, fromBase64 } from "@varve/model";

export function loginFailure(message: string): ClusterError {
  return new ClusterError("SASL_AUTHENTICATION_FAILED", message);
}

/**
 * Decodes a login message's UTF-8 text.
 * @throws {ClusterError} SASL_AUTHENTICATION_FAILED
 */
export function fromUtf8(bytes: Uint8Array): string {
  const text = exactTextOf(bytes);
  if (text === undefined) throw loginFailure("a login message is not valid UTF-8");
  return text;
}

/**
 * Decodes base64 in a login message.
 * @throws {ClusterError} SASL_AUTHENTICATION_FAILED
 */
export function parseBase64(text: string): Uint8Array {
  if (text.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(text))
    throw loginFailure("a login message is not valid base64");
  return fromBase64(text);
}

/** Escapes a user name for a GS2 header or a SCRAM message (RFC 5802, 5.1). */
export function toSaslName(name: string): string {
  return name.replaceAll("=", "=3D").replaceAll(",", "=2C");
}

/**
 * Unescapes a user name from a GS2 header or a SCRAM message.
 * @throws {ClusterError} SASL_AUTHENTICATION_FAILED
 */
export function fromSaslName(text: string): string {
  if (/=(?!2C|3D)/.test(text)) throw loginFailure("the user name has an unescaped =");
  return text.replaceAll("=2C", ",").replaceAll("=3D", "=");
}
