// Bearer tokens that carry a SASL login to a client's other gRPC streams. They are signed with a key
// that never leaves this process, so the broker stores nothing per token.

import { encodeJson, encodeUtf8, toBase64 } from "@varve/model";
import type { Clock, Entropy, Hashing } from "@varve/runtime";
import { sessionTokenMs } from "../limits.ts";
import { fromUtf8, loginFailure, parseBase64 } from "./encoding.ts";
import type { Identity } from "./exchange.ts";

/** The prefix of Varve's session tokens, with which no JWT starts. */
export const sessionTokenPrefix = "varve.";

interface Claims {
  readonly identity: Identity;
  /** The monotonic time at which the session token expires. */
  readonly validUntilMs: number;
}

export class SessionTokens {
  readonly #ports: { readonly clock: Clock; readonly entropy: Entropy; readonly hashing: Hashing };
  #key: Uint8Array | undefined;

  constructor(ports: { readonly clock: Clock; readonly entropy: Entropy; readonly hashing: Hashing }) {
    this.#ports = ports;
  }

  issue(identity: Identity): string {
    const claims: Claims = { identity, validUntilMs: Math.floor(this.#ports.clock.monotonicMs()) + sessionTokenMs };
    const payload = toBase64(encodeJson(claims));
    return `${sessionTokenPrefix}${payload}.${this.#sign(payload)}`;
  }

  /**
   * Verifies a session token, and returns its identity.
   * @throws {ClusterError} SASL_AUTHENTICATION_FAILED
   */
  verify(token: string): Identity {
    const { clock, hashing } = this.#ports;
    const [payload = "", signature = ""] = token.slice(sessionTokenPrefix.length).split(".", 2);
    if (hashing.equal(encodeUtf8(signature), encodeUtf8(this.#sign(payload)))) {
      const { identity, validUntilMs } = JSON.parse(fromUtf8(parseBase64(payload))) as Claims;
      if (clock.monotonicMs() < validUntilMs) return identity;
    }
    throw loginFailure("the session token has expired or is from another broker process; log in again");
  }

  #sign(payload: string): string {
    this.#key ??= this.#ports.entropy.bytes(32);
    return toBase64(this.#ports.hashing.hmac("sha256", this.#key, encodeUtf8(payload)));
  }
}
