// The port for cryptographic hashes, which SCRAM and session tokens need.

export type HashName = "sha256" | "sha512";

export interface Hashing {
  /** Hashes `data`. MD5 is only for the checksums that SQS prescribes. */
  hash(name: HashName | "md5", data: Uint8Array): Uint8Array;
  hmac(name: HashName, key: Uint8Array, data: Uint8Array): Uint8Array;
  /** PBKDF2 with HMAC, off the event loop. The result is as long as one hash. */
  pbkdf2(name: HashName, password: Uint8Array, salt: Uint8Array, iterations: number): Promise<Uint8Array>;
  /** Compares two arrays in constant time: it does not depend on where arrays of equal length differ. */
  equal(one: Uint8Array, other: Uint8Array): boolean;
}
