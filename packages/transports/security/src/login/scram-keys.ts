// SCRAM's key derivation (RFC 5802, 3). As in Kafka, a password is hashed without SASLprep.

import {
  encodeUtf8,
  type ScramCredential,
  type ScramMechanism,
  scramIterationsMax,
  scramMechanisms,
} from "@varve/model";
import type { Entropy, Hashing, HashName } from "@varve/runtime";

export const saltBytes = 24;

export type ScramParameters = Pick<ScramCredential, "mechanism" | "salt" | "iterations">;

export function hashOf(mechanism: ScramMechanism): HashName {
  return mechanism === "SCRAM-SHA-256" ? "sha256" : "sha512";
}

export function saltPassword(
  hashing: Hashing,
  { mechanism, salt, iterations }: ScramParameters,
  password: string,
): Promise<Uint8Array> {
  return hashing.pbkdf2(hashOf(mechanism), encodeUtf8(password), salt, iterations);
}

export function clientKeyOf(hashing: Hashing, mechanism: ScramMechanism, saltedPassword: Uint8Array): Uint8Array {
  return hashing.hmac(hashOf(mechanism), saltedPassword, encodeUtf8("Client Key"));
}

export function credentialOfSaltedPassword(
  hashing: Hashing,
  { mechanism, salt, iterations }: ScramParameters,
  saltedPassword: Uint8Array,
): ScramCredential {
  const storedKey = hashing.hash(hashOf(mechanism), clientKeyOf(hashing, mechanism, saltedPassword));
  return {
    mechanism,
    salt,
    iterations,
    storedKey,
    serverKey: hashing.hmac(hashOf(mechanism), saltedPassword, encodeUtf8("Server Key")),
  };
}

/** Derives a SCRAM credential from a password, with a new salt. */
export async function deriveCredential(
  { hashing, entropy }: { readonly hashing: Hashing; readonly entropy: Entropy },
  mechanism: ScramMechanism,
  password: string,
): Promise<ScramCredential> {
  const parameters = { mechanism, salt: entropy.bytes(saltBytes), iterations: scramIterationsMax };
  return credentialOfSaltedPassword(hashing, parameters, await saltPassword(hashing, parameters, password));
}

/** Whether the password logs in with every mechanism. It is neither throttled nor audited. */
export async function isPasswordOf(
  hashing: Hashing,
  credentials: readonly ScramCredential[],
  password: string,
): Promise<boolean> {
  for (const stored of credentials) {
    const { storedKey } = credentialOfSaltedPassword(hashing, stored, await saltPassword(hashing, stored, password));
    if (!hashing.equal(storedKey, stored.storedKey)) return false;
  }
  return credentials.length === scramMechanisms.length;
}

export function xor(one: Uint8Array, other: Uint8Array): Uint8Array {
  return one.map((byte, at) => byte ^ (other[at] ?? 0));
}
