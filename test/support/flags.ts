// Flag parsing for the test tools. Bad usage prints a message and exits with 2.

import process from "node:process";
import { type ParseArgsConfig, parseArgs } from "node:util";

/**
 * Wraps Node's `parseArgs`.
 * @param usage one line, shown for --help and after an error.
 */
export function parseFlags<Config extends ParseArgsConfig>(
  usage: string,
  config: Config,
): ReturnType<typeof parseArgs<Config>> {
  if (process.argv.includes("--help")) {
    process.stdout.write(`${usage}\n`);
    process.exit(0);
  }
  try {
    return parseArgs(config);
  } catch (error) {
    return usageError(`${error instanceof Error ? error.message : String(error)}\nusage: ${usage}`);
  }
}

/** Parses a non-negative integer or exits, so that a typo cannot cause an empty run that passes. */
export function countOf(name: string, text: string): number {
  const value = Number(text);
  if (text === "" || !Number.isSafeInteger(value) || value < 0)
    usageError(`--${name} must be a non-negative integer, not "${text}"`);
  return value;
}

export function usageError(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}
