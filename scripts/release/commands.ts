// Runs the external commands of a release, and reports the failures that a maintainer can fix.

import { spawnSync } from "node:child_process";
import process from "node:process";

/** A failure that is printed without a stack trace. */
export class ReleaseError extends Error {}

/** @returns the standard output. @throws {ReleaseError} with all output, if the command fails. */
export function run(command: string, ...args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, { encoding: "utf8", maxBuffer: 64 * 1024 * 1024 });
  if (error !== undefined) throw new ReleaseError(`cannot run ${command}; is it on the PATH? (${error.message})`);
  if (status !== 0) throw new ReleaseError(`${command} ${args.join(" ")} failed:\n${stdout}${stderr}`.trimEnd());
  return stdout.trimEnd();
}

/** Runs a command on the caller's terminal, for its progress or its prompts. */
export function runShown(command: string, ...args: readonly string[]): void {
  const { status } = spawnSync(command, args, { stdio: "inherit" });
  if (status !== 0) throw new ReleaseError(`${command} ${args.join(" ")} failed`);
}

/** Runs a script's `main`. Bad flags exit with 2, and a `ReleaseError` with 1. */
export function runScript(usage: string, main: () => void): void {
  try {
    if (process.argv.includes("--help")) console.log(`usage: ${usage}`);
    else main();
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const isUsage = code?.startsWith("ERR_PARSE_ARGS") === true;
    if (!isUsage && !(error instanceof ReleaseError)) throw error;
    console.error(`release: ${message}${isUsage ? `\nusage: ${usage}` : ""}`);
    process.exitCode = isUsage ? 2 : 1;
  }
}
