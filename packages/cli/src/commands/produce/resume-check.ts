// Ties a resume token to the flags of the run that printed it. A token counts records, so under
// other flags it would skip other rows: `900,f3fa9c1` is the token `900` with a hash of those flags.

import { createHash } from "node:crypto";
import { UsageError } from "../../definition/command.ts";
import type { ProduceFlags } from "./reader.ts";

/** The flags that, with the input format, decide which record gets which number in a `--resume` token. */
const numberingFlags = ["skip-lines", "columns", "literal-quotes"] as const;
/**
 * The flags that decide a record's partition, which matters to a `--resume` token that names partitions or keyless
 * records.
 */
const placementFlags = [
  "input",
  "encoding",
  "delimiter",
  "key",
  "key-column",
  "key-separator",
  "partition",
  "repartition",
] as const;

export function withCheck(token: string, flags: ProduceFlags): string {
  const format = flags.input.startsWith("json") ? "json" : flags.input;
  const values = [format, ...checkedFlags(token).map((name) => flags[name])];
  return `${token},f${createHash("sha256").update(JSON.stringify(values)).digest("hex").slice(0, 6)}`;
}

/**
 * Verifies and removes the hash of flags at the end of a `--resume` token. A plain record number, or a token of an
 * earlier version, has no hash.
 * @throws {UsageError} if the token was printed by a run with other flags.
 */
export function withoutCheck(checked: string, flags: ProduceFlags): string {
  const token = checked.replace(/,f[\da-f]{6}$/, "");
  if (token === checked || withCheck(token, flags) === checked) return token;
  const names = [...new Set(["input", ...checkedFlags(token)])].map((name) => `--${name}`).join(", ");
  throw new UsageError([
    `--resume ${checked} was printed by a run with other flags, and would skip the wrong records; keep that run's ${names}. ` +
      "Leaving out --resume loses nothing, but stores that run's records twice",
  ]);
}

/**
 * Whether a `--resume` token is a single record number. Any other token also depends on the later records and
 * their keys.
 */
export function isRecordNumber(token: string): boolean {
  return !token.includes(",");
}

function checkedFlags(token: string): readonly (keyof ProduceFlags)[] {
  return isRecordNumber(token) ? numberingFlags : [...numberingFlags, ...placementFlags];
}
