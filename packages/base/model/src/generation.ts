// Identifies one opening of a data directory.

/**
 * Identifies one opening of a data directory. Two copies of a directory count up separately, so they reuse numbers
 * but not salts.
 */
export interface Generation {
  /** How many times the data directory has been opened, from 1. */
  readonly number: number;
  /** 32 random bits, which distinguish copies of a data directory that have reached the same number. */
  readonly salt: number;
}
