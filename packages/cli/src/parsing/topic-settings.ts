// Parses `key=value` settings of topics and queues.

import { UsageError } from "../definition/command.ts";

/**
 * Parses `key=value` settings of a topic or queue.
 * @throws {UsageError} listing every malformed pair.
 */
export function parseTopicSettings(
  flag: string,
  pairs: readonly string[],
  example = "retention.ms=7d",
): Readonly<Record<string, string>> {
  return Object.fromEntries(parsePairs(pairs, `${flag} must be key=value, as in ${example}`));
}

/** Splits each text at its first equals sign. @throws {UsageError} with `rule` for each malformed one. */
export function parsePairs(pairs: readonly string[], rule: string): (readonly [string, string])[] {
  const invalid = pairs.filter((pair) => !/^[^=]+=/.test(pair));
  if (invalid.length > 0) throw new UsageError(invalid.map((pair) => `${rule}, not "${pair}"`));
  return pairs.map((pair) => [pair.slice(0, pair.indexOf("=")), pair.slice(pair.indexOf("=") + 1)]);
}
