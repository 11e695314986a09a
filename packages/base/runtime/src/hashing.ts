// The port for cryptography: the hashes of SCRAM and session tokens, and the encryption of replies.

export type HashName = "sha256" | "sha512";

export interface KeyPair {
  readonly publicKey: Uint8Array;
  /** Derives the 32-byte key that only this pair and the peer's know. @throws if `peerKey` is no public key. */
  sharedKey(peerKey: Uint8Array): Uint8Array;
}

export interface Hashing {
  /** Hashes `data`. MD5 is only for the checksums that SQS prescribes. */
  hash(name: HashName | "md5", data: Uint8Array): Uint8Array;
  hmac(name: HashName, key: Uint8Array, data: Uint8Array): Uint8Array;
  /** PBKDF2 with HMAC, off the event loop. The result is as long as one hash. */
  pbkdf2(name: HashName, password: Uint8Array, salt: Uint8Array, iterations: number): Promise<Uint8Array>;
  /** Compares two arrays in constant time: it does not depend on where arrays of equal length differ. */
  equal(one: Uint8Array, other: Uint8Array): boolean;
  /** Makes a key pair for ECDH on P-256 from 31 random bytes. */
  keyPair(seed: Uint8Array): KeyPair;
  /** Encrypts with AES-256-GCM, and returns the 12-byte nonce, the ciphertext and the 16-byte tag. */
  seal(key: Uint8Array, nonce: Uint8Array, data: Uint8Array): Uint8Array;
  /** Reverses `seal`. @throws if the key is wrong or the bytes were changed. */
  unseal(key: Uint8Array, sealed: Uint8Array): Uint8Array;
}
