// Legal topic names and group ids for the names that clients of other systems choose. They are stored.

import { topicNameProblem } from "./topic-name.ts";

const encoder = new TextEncoder();

/** The names that can stand for `wanted`, best first: itself if it is legal, and its hashed form. */
export function legalNamesOf(wanted: string, identity: readonly unknown[]): readonly [string, ...string[]] {
  const hashed = hashedName(wanted, identity);
  return topicNameProblem(wanted) === undefined ? [wanted, hashed] : [hashed];
}

/**
 * Keeps the name's start, so that prefixed ACLs still apply, unless that looks internal or like an option.
 * @param identity tells apart the names that are cleaned alike.
 */
export function hashedName(name: string, identity: readonly unknown[]): string {
  const cleaned = name.replace(/[^\w.-]/g, "-");
  return `${cleaned.replace(/^(?=-|__)/, "q").slice(0, 200)}-${digestOf(identity)}`;
}

/** The 64-bit FNV-1a hash of the JSON, in hexadecimal. */
export function digestOf(parts: readonly unknown[]): string {
  let hash = 0xcbf29ce484222325n;
  for (const byte of encoder.encode(JSON.stringify(parts)))
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash.toString(16).padStart(16, "0");
}
