// Identifies one opening of a data directory.

/** Two copies of a directory count up separately, so they reuse numbers but not salts. */
export interface Generation {
  /** Counts the openings, from 1. */
  readonly number: number;
  /** 32 random bits. */
  readonly salt: number;
}
