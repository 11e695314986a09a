// Generates access keys, and verifies the signatures of AWS Signature Version 4.

import { type AccessKey, ClusterError, encodeUtf8, fromHex, toBase64 } from "@varve/model";
import type { Entropy, Hashing } from "@varve/runtime";
import type { RequestSignature } from "../gatekeeper.ts";
import type { Identity } from "./exchange.ts";
import type { UserDirectory } from "./user-directory.ts";

export interface NewAccessKey extends Omit<AccessKey, "createdAtMs"> {
  readonly secret: string;
}

const base32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
/**
 * The random bytes of an access key's secret. They make 64 characters, so that HMAC hashes the secret before it
 * uses it.
 */
const secretBytes = 48;
const scopeLayout = /^\d{8}\/[^/]{0,64}\/[^/]{1,64}\/aws4_request$/;
const signatureLayout = /^[0-9a-f]{64}$/;

export function generateAccessKey(hashing: Hashing, entropy: Entropy): NewAccessKey {
  const id = `VK${Array.from(entropy.bytes(18), (byte) => base32[byte % base32.length]).join("")}`;
  const secret = toBase64(entropy.bytes(secretBytes));
  return { id, secret, secretHash: hashing.hash("sha256", encodeUtf8(`AWS4${secret}`)) };
}

export class SignatureChecker {
  readonly #hashing: Hashing;
  readonly #directory: UserDirectory;
  /** Each access key's cached signing key, for the scope of its last valid signature, which changes once a day. */
  readonly #signingKeys = new WeakMap<AccessKey, { readonly scope: string; readonly bytes: Uint8Array }>();

  constructor(hashing: Hashing, directory: UserDirectory) {
    this.#hashing = hashing;
    this.#directory = directory;
  }

  /**
   * Verifies an AWS request signature, in the same time wherever it differs.
   * @returns the signer, or the error for the client.
   */
  check({ accessKeyId, scope, stringToSign, signature }: RequestSignature): Identity | ClusterError {
    const found = this.#directory.accessKey(accessKeyId);
    if (found === undefined) return failure("unknown-access-key", "the access key does not exist, or was deleted");
    if (!scopeLayout.test(scope) || !signatureLayout.test(signature))
      return failure("wrong-signature", "the credential scope or the signature is malformed");
    const { user, key } = found;
    const cached = this.#signingKeys.get(key);
    const signingKey = cached?.scope === scope ? cached : { scope, bytes: this.#derive(key, scope) };
    const expected = this.#hashing.hmac("sha256", signingKey.bytes, encodeUtf8(stringToSign));
    if (!this.#hashing.equal(expected, fromHex(signature)))
      return failure("wrong-signature", "the signature does not match the request; check the secret access key");
    if (signingKey !== cached) this.#signingKeys.set(key, signingKey);
    return { user: user.name, mechanism: "access-key", userId: user.userId, accessKeyId };
  }

  #derive({ secretHash }: AccessKey, scope: string): Uint8Array {
    return scope.split("/").reduce((key, part) => this.#hashing.hmac("sha256", key, encodeUtf8(part)), secretHash);
  }
}

function failure(reason: "unknown-access-key" | "wrong-signature", message: string): ClusterError {
  return new ClusterError("SASL_AUTHENTICATION_FAILED", message, { details: { reason } });
}
