// The randomness port, for IDs, jitter and sampling.

export interface Entropy {
  /** Returns a uniform random integer in [0, 2^32). */
  u32(): number;
  /** Returns a new buffer of random bytes. */
  bytes(length: number): Uint8Array;
}
