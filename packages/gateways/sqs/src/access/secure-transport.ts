// Decides the policy condition `aws:SecureTransport`.

import type { HttpRequest } from "@varve/listener";
import { splitAddress } from "@varve/runtime";
import { compileRange } from "../ip-address.ts";

/**
 * Builds a test of whether a request's client used TLS. Only a trusted proxy's header can override what the
 * connection shows.
 */
export function secureTransportTest(trustedProxies: readonly string[]): (request: HttpRequest) => boolean {
  const ranges = trustedProxies.flatMap((proxy) => compileRange(proxy) ?? []);
  return ({ headers, connection }) => {
    // A proxy that appends its value leaves the client's own before it.
    const scheme = headers.get("x-forwarded-proto")?.split(",").at(-1)?.trim();
    const isForwarded = scheme && ranges.some((contains) => contains(splitAddress(connection.remoteAddress).host));
    return isForwarded ? scheme.toLowerCase() === "https" : connection.isTls;
  };
}
