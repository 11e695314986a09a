// Errors that request handlers do not catch: bugs and data corruption.

/** A bug: an internal invariant is violated, and the process must exit. */
export class InvariantError extends Error {
  override readonly name = "InvariantError";
}

/** Stored data differs from what was written. The affected range is never served. */
export class CorruptionError extends Error {
  override readonly name = "CorruptionError";
  readonly file: string;
  readonly position: number;

  /**
   * Creates an error that says where stored data is corrupt.
   * @param file path relative to the data directory.
   * @param position byte at which the corruption starts.
   */
  constructor(file: string, position: number, message: string, options?: { cause?: unknown }) {
    super(`${file} at byte ${position}: ${message}`, options);
    this.file = file;
    this.position = position;
  }
}

/**
 * Asserts a condition, also in production.
 * @param message a function on hot paths, where formatting the text costs more than the check.
 * @throws {InvariantError} when `condition` does not hold.
 */
export function invariant(condition: boolean, message: string | (() => string)): asserts condition {
  if (!condition) throw new InvariantError(typeof message === "string" ? message : message());
}

/** Rethrows a failed assertion, which must end the process, and ignores any other error. */
export function rethrowInvariantError(error: unknown): void {
  if (error instanceof InvariantError) throw error;
}
