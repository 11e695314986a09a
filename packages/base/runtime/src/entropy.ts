// The randomness port, for IDs, jitter and sampling.

export interface Entropy {
  /** Uniform over [0, 2^32). */
  u32(): number;
  /** Returns a new buffer of random bytes. */
  bytes(length: number): Uint8Array;
}
