// Checks of the options that applications pass.

import { ClusterError } from "@varve/client";

export function invalid(call: string, problem: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", `${call}: ${problem}`);
}

/**
 * Rejects unknown options.
 * @throws {ClusterError} INVALID_CONFIG unless `given` is an object whose keys are among `names`.
 */
export function checkNames(call: string, given: unknown, names: readonly string[]): void {
  if (typeof given !== "object" || given === null || Array.isArray(given))
    throw invalid(call, `expected an object with ${names.join(", ")}`);
  const unknown = Object.keys(given).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw invalid(call, `${JSON.stringify(unknown)} is not supported; the choices are ${names.join(", ")}`);
}

/**
 * Validates an integer option.
 * @throws {ClusterError} INVALID_CONFIG unless `value` is a whole number from `min` to `max`.
 */
export function checkWhole(call: string, name: string, value: number, min: number, max: number): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw invalid(call, `${name} must be a whole number from ${min} to ${max}`);
}

/**
 * Checks that an option is a function.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function checkFunction(call: string, name: string, value: unknown): void {
  if (typeof value !== "function") throw invalid(call, `${name} must be a function`);
}

/** A library may put a whole statement into its message, which must not push the server's error out of sight. */
const wrapperLengthMax = 300;

/** Returns an error's message, followed by those of its causes that it does not already contain. */
export function messageOf(error: unknown, depth: number = 0): string {
  if (!(error instanceof Error)) return String(error);
  // Node reports a host with several addresses that all reject as an AggregateError without a message.
  const own = error.message || (error instanceof AggregateError ? messageOf(error.errors[0]) : error.name);
  const hasText = error.cause instanceof Error || typeof error.cause === "string";
  const cause = hasText && depth < 5 ? messageOf(error.cause, depth + 1) : "";
  if (own.includes(cause)) return own;
  return `${own.length > wrapperLengthMax ? `${own.slice(0, wrapperLengthMax)}…` : own}: ${cause}`;
}
