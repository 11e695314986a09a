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
