// Turns errors into an exit code, a message and advice, as text or JSON.

import { stat } from "node:fs/promises";
import type { LocalClusterError } from "@varve/local-cluster";
import { ClusterError, type ErrorCode, errorTable } from "@varve/model";
import { UsageError } from "../definition/command.ts";
import { type Exit, exitCodes, exitOf } from "./exit-codes.ts";
import { unknownOutcomeAdvice } from "./unknown-outcome.ts";

/**
 * A failure of the command itself, or a cluster error (`cause`) for which the command has more
 * specific `help` than the error table.
 */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exit: Exit;
  readonly help: string | undefined;

  constructor(exit: Exit, message: string, options?: { cause?: unknown; help?: string | undefined }) {
    super(message, options);
    this.exit = exit;
    this.help = options?.help;
  }
}

export interface Failure {
  readonly exitCode: number;
  /** The error code, as named in the error table, if the failure has one. */
  readonly code: string | undefined;
  readonly message: string;
  readonly help: string | undefined;
}

const notAFile = ["usage", "expected a file, found a directory"] as const;

const systemMessages: Readonly<Record<string, readonly [exit: Exit, problem: string]>> = {
  ENOENT: ["notFound", "no such file or directory"],
  EACCES: ["denied", "permission denied"],
  EISDIR: notAFile,
  ENOTDIR: ["usage", "expected a directory, found a file"],
};

/**
 * Fails if an input path is a directory. The EISDIR of a later read would not name the path.
 * @throws {CommandError}
 */
export async function rejectDirectory(path: string): Promise<void> {
  const [exit, problem] = notAFile;
  if ((await stat(path)).isDirectory()) throw new CommandError(exit, `${path}: ${problem}`);
}

/**
 * Recognizes a `LocalClusterError` by its name, since importing the class would make every command load the
 * supervisor and the server.
 */
function isLocalClusterError(error: unknown): error is LocalClusterError {
  return error instanceof Error && error.name === "LocalClusterError";
}

/**
 * Converts an error to a command's exit code, message and advice.
 * @returns undefined for an unexpected error, which should be shown with its stack.
 */
export function failureOf(error: unknown, command: string): Failure | undefined {
  if (error instanceof ClusterError) {
    const { code, message } = error;
    const help =
      unknownOutcomeAdvice(error, command) ??
      (code === "NETWORK_EXCEPTION"
        ? "Is a broker running there? `varve up` starts a cluster; --bootstrap names another."
        : errorTable[code].about);
    return { exitCode: exitCodes[exitOf(code)].code, code, message, help };
  }
  if (error instanceof UsageError) {
    return {
      exitCode: exitCodes.usage.code,
      code: undefined,
      message: error.problems.join("\n"),
      help: `\`varve ${command} --help\` shows the usage.`,
    };
  }
  if (error instanceof CommandError || isLocalClusterError(error)) {
    const { exit, message, help, cause } = error;
    return {
      exitCode: exitCodes[exit].code,
      code: cause instanceof ClusterError ? cause.code : undefined,
      message,
      help,
    };
  }
  const system =
    error instanceof Error && "code" in error && "path" in error ? systemMessages[String(error.code)] : undefined;
  if (system === undefined) return undefined;
  const [exit, problem] = system;
  return {
    exitCode: exitCodes[exit].code,
    code: undefined,
    message: `${String((error as { path?: unknown }).path)}: ${problem}`,
    help: undefined,
  };
}

/** Prints advice for each authorization error among the errors of a command's items. */
export function adviseOnDenials(codes: readonly ErrorCode[], say: (line: string) => void): void {
  for (const code of new Set(codes)) if (exitOf(code) === "denied") say(`varve: ${errorTable[code].about}`);
}

/** Picks the exit code of a command in which some of `total` items failed. Also prints advice if access was denied. */
export function exitOfItems(
  failures: readonly { readonly code: ErrorCode }[],
  total: number,
  say: (line: string) => void,
): number {
  const codes = failures.map(({ code }) => code);
  adviseOnDenials(codes, say);
  return exitCodes[codes.length < total ? "partial" : exitOf(codes[0]!)].code;
}

export function failureText({ code, message, help }: Failure): string {
  const lines = message.split("\n").map((line) => `varve: ${line}`);
  if (help !== undefined) lines.push(`       ${code === undefined ? "" : `${code}: `}${help}`);
  return lines.join("\n");
}

/**
 * Formats a command's failure as JSON. The result always has a code and help; if the failure has none, those of
 * its exit code are used, such as NOT_FOUND.
 */
export function failureJson({ exitCode, code, message, help }: Failure): string {
  const [exit, { about }] = Object.entries(exitCodes).find(([, row]) => row.code === exitCode)!;
  return JSON.stringify({
    error: { code: code ?? exit.replaceAll(/[A-Z]/g, "_$&").toUpperCase(), message, help: help ?? about },
  });
}
