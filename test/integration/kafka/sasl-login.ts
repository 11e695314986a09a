// Logs a wire client in with SaslHandshake v1 and SaslAuthenticate.

import { errorName } from "@varve/model";
import { blockingHashing } from "@varve/runtime/node";
import { type Credentials, saslClient } from "@varve/security";
import { schemas } from "@varve/transport-kafka";
import type { WireClient } from "../../support/clients/wire-client.ts";

export function codeOf({ errorCode }: { readonly errorCode: number }): string {
  return errorCode === 0 ? "NONE" : errorName(errorCode);
}

/** @returns the broker's last response, which is the first that has an error. */
export async function login(client: WireClient, credentials: Credentials, version = 2) {
  const handshake = await client.call(schemas.SaslHandshake, 1, { mechanism: credentials.mechanism });
  if (handshake.errorCode !== 0) return { ...handshake, code: codeOf(handshake) };
  const exchange = saslClient(blockingHashing, credentials, "client-nonce");
  for (let next = await exchange.next(); ;) {
    const response = await client.call(schemas.SaslAuthenticate, version, { authBytes: next.value! });
    if (response.errorCode === 0) next = await exchange.next(response.authBytes);
    if (response.errorCode !== 0 || next.done) return { ...response, code: codeOf(response) };
  }
}
