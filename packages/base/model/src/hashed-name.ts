// Legal topic names and group ids for the names that clients of other systems choose. They are stored.

import { encodeJson } from "./text.ts";
import { topicNameProblem } from "./topic-name.ts";

/**
 * Returns the legal topic or group names that can stand for `wanted`, best first: itself if it is legal, and its
 * hashed form.
 */
export function legalNamesOf(wanted: string, identity: readonly unknown[]): readonly [string, ...string[]] {
  const hashed = hashedName(wanted, identity);
  return topicNameProblem(wanted) === undefined ? [wanted, hashed] : [hashed];
}

/**
 * Builds a legal topic or group name from any name, by cleaning it and adding a hash. The name's start is kept, so
 * that prefixed ACLs still apply, unless it looks internal or like an option.
 * @param identity is hashed, to tell apart names that are equal after cleaning.
 */
export function hashedName(name: string, identity: readonly unknown[]): string {
  const cleaned = name.replace(/[^\w.-]/g, "-");
  return `${cleaned.replace(/^(?=-|__)/, "q").slice(0, 200)}-${digestOf(identity)}`;
}

/** Returns the 64-bit FNV-1a hash of `parts` as JSON, in hexadecimal. */
export function digestOf(parts: readonly unknown[]): string {
  let hash = 0xcbf29ce484222325n;
  for (const byte of encodeJson(parts)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash.toString(16).padStart(16, "0");
}
