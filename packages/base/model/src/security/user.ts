// Users and their stored credentials. A password is never stored, only its SCRAM keys (RFC 5802).

import type { AccessKey } from "./access-key.ts";

export const scramMechanisms = ["SCRAM-SHA-256", "SCRAM-SHA-512"] as const;
export type ScramMechanism = (typeof scramMechanisms)[number];

export const saslMechanisms = ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"] as const;
export type SaslMechanism = (typeof saslMechanisms)[number];

/** The range of SCRAM iteration counts that Kafka's clients accept. Varve uses the maximum for new passwords. */
export const scramIterationsMin = 4_096;
export const scramIterationsMax = 16_384;
export const scramSaltBytesMax = 256;
/** The most users in a cluster. With the longest names, their listing takes 12 MiB and so fits one message. */
export const usersMax = 40_000;

export interface ScramCredential {
  readonly mechanism: ScramMechanism;
  readonly salt: Uint8Array;
  readonly iterations: number;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

export interface User {
  readonly name: string;
  /** The user's id, a 22-character UUID. It survives a password change, but not the user's removal. */
  readonly userId: string;
  /** The user's SCRAM credentials: at least one, and at most one per mechanism. */
  readonly credentials: readonly ScramCredential[];
  /** The user's access keys. Absent if there are none. */
  readonly accessKeys?: readonly AccessKey[];
}

export function scramKeyBytes(mechanism: ScramMechanism): number {
  return mechanism === "SCRAM-SHA-256" ? 32 : 64;
}

/** Returns an error message if the SCRAM credential is invalid. */
export function credentialProblem({
  mechanism,
  salt,
  iterations,
  storedKey,
  serverKey,
}: ScramCredential): string | undefined {
  if (!scramMechanisms.includes(mechanism)) return `the mechanism must be ${scramMechanisms.join(" or ")}`;
  if (!Number.isInteger(iterations) || iterations < scramIterationsMin || iterations > scramIterationsMax) {
    return `iterations must be ${scramIterationsMin} to ${scramIterationsMax}, not ${iterations}`;
  }
  if (salt.length === 0 || salt.length > scramSaltBytesMax) return `the salt must have 1 to ${scramSaltBytesMax} bytes`;
  const keyBytes = scramKeyBytes(mechanism);
  return storedKey.length === keyBytes && serverKey.length === keyBytes
    ? undefined
    : `${mechanism} keys have ${keyBytes} bytes`;
}
