// Parses the parameters that select the records of one key.

import { ClusterError, encodeUtf8, fromBase64, standardBase64Of } from "@varve/model";

/**
 * Returns the key's bytes, or undefined if the request names no key.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function parseKey({
  key,
  keyB64,
}: Partial<Record<"key" | "keyB64", string | undefined>>): Uint8Array | undefined {
  if (keyB64 === undefined) return key === undefined ? undefined : encodeUtf8(key);
  if (key !== undefined) throw new ClusterError("INVALID_REQUEST", "give key or keyB64, not both");
  try {
    // An unescaped + in a URL arrives as a space.
    return fromBase64(standardBase64Of(keyB64.replaceAll(" ", "+")));
  } catch {
    throw new ClusterError("INVALID_REQUEST", "keyB64 is not base64");
  }
}
