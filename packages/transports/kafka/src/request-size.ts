// Checks the size prefix of a request, and recognizes clients that speak another protocol.

import { unauthenticatedBytesMax } from "@varve/security";
import { requestBytesMax } from "./limits.ts";
import type { ConnectionLogin } from "./login.ts";

/** The size of the smallest request: API key, version, correlation id and a null client id. */
const requestBytesMin = 10;

/** Says why a request may not have this size, or returns undefined if it may. */
export function requestSizeProblem(
  size: number,
  { isAuthenticated, expectsRawMessage }: ConnectionLogin,
): string | undefined {
  const min = expectsRawMessage ? 1 : requestBytesMin;
  const max = isAuthenticated ? requestBytesMax : unauthenticatedBytesMax;
  if (size >= min && size <= max) return undefined;
  if (size >>> 16 === 0x1603) {
    return "the client started a TLS handshake, but this listener is plaintext; set tls.cert.file, or change the client's security.protocol";
  }
  const text = String.fromCharCode(size >>> 24, (size >>> 16) & 0xff, (size >>> 8) & 0xff, size & 0xff);
  if (text === "PRI ") return "the client speaks gRPC; Varve's SDK and CLI connect to `listener`, not `kafka.listener`";
  if (["GET ", "HEAD", "POST", "PUT "].includes(text)) return "the client speaks HTTP";
  return `the request size is ${size} bytes; it must be ${min} to ${max}${isAuthenticated ? "" : " before a login"}`;
}
