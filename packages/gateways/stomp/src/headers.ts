// Reads the typed headers of a client's frame.

import type { Frame, Headers } from "./codec.ts";
import { invalidFrame, quoted } from "./errors.ts";

/**
 * Reads a header that must be present.
 * @throws {StompError}
 */
export function required({ command, headers }: Frame, name: string): string {
  const value = headers.get(name);
  if (value === undefined || value === "") throw invalidFrame(`${command} needs the header ${name}`);
  return value;
}

/**
 * Reads a whole number from the first of these headers that is present.
 * @throws {StompError}
 */
export function wholeNumber(headers: Headers, ...names: readonly string[]): number | undefined {
  for (const name of names) {
    const text = headers.get(name);
    if (text === undefined) continue;
    if (!/^\d{1,19}$/.test(text)) throw invalidFrame(`the header ${name} is ${quoted(text)}, not a whole number`);
    return Math.min(Number(text), Number.MAX_SAFE_INTEGER);
  }
  return undefined;
}

/**
 * Reads a boolean header. It also accepts `True`, which Python clients write.
 * @throws {StompError}
 */
export function flag(headers: Headers, name: string): boolean | undefined {
  const text = headers.get(name);
  if (text === undefined) return undefined;
  const lower = text.toLowerCase();
  if (lower !== "true" && lower !== "false")
    throw invalidFrame(`the header ${name} is ${quoted(text)}, not true or false`);
  return lower === "true";
}
