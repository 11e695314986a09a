// The error class that carries a code of the error table, and the same error as a value.

import { type ErrorCode, errorTable } from "./error-table.ts";

/** A failed operation. Programs should match on `code`; the text of `message` may change. */
export class ClusterError extends Error {
  override readonly name: string = "ClusterError";
  readonly code: ErrorCode;

  constructor(code: ErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }

  get retriable(): boolean {
    return errorTable[this.code].retriable;
  }

  /** What the code means and what to do about it. */
  get help(): string {
    return errorTable[this.code].about;
  }
}

/** The error of one item, such as a partition, in an otherwise successful response. */
export interface Failure {
  readonly code: ErrorCode;
  readonly message: string;
}

/** Converts any thrown value. Anything but a `ClusterError` becomes UNKNOWN_SERVER_ERROR. */
export function toFailure(error: unknown): Failure {
  if (error instanceof ClusterError) return { code: error.code, message: error.message };
  return { code: "UNKNOWN_SERVER_ERROR", message: error instanceof Error ? error.message : String(error) };
}

/** Converts a `ClusterError` and rethrows anything else, so that handlers cannot swallow bugs. */
export function failureOf(error: unknown): Failure {
  if (error instanceof ClusterError) return { code: error.code, message: error.message };
  throw error;
}
