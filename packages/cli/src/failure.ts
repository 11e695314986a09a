// What went wrong, told to a person (or as JSON) on standard error: what, which value, what to do.

import { stat } from "node:fs/promises";
import { ClusterError, errorTable } from "@varve/model";
import { UsageError } from "./command.ts";
import { type Exit, exitCodes, exitOf } from "./exit-codes.ts";

/**
 * A failure of the command itself, with a sentence that says what to do. Or one of the cluster, its `cause`, where the command knows better what to do
 * than the error table: that is `help`.
 */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exit: Exit;
  readonly help: string | undefined;

  constructor(exit: Exit, message: string, options?: { cause?: unknown; help?: string }) {
    super(message, options);
    this.exit = exit;
    this.help = options?.help;
  }
}

export interface Failure {
  readonly exitCode: number;
  /** Of the error table. */
  readonly code: string | undefined;
  readonly message: string;
  readonly help: string | undefined;
}

const noFile = ["usage", "it is a folder, a file is needed"] as const;

const systemMessages: Readonly<Record<string, readonly [exit: Exit, what: string]>> = {
  ENOENT: ["notFound", "there is no such file or folder"],
  EACCES: ["denied", "this user may not read it"],
  EISDIR: noFile,
  ENOTDIR: ["usage", "it is a file, a folder is needed"],
};

/** For what a person has named as a file: a folder can be opened too, and the read that fails then does not say of which. @throws {CommandError} */
export async function refuseFolder(path: string): Promise<void> {
  const [exit, what] = noFile;
  if ((await stat(path)).isDirectory()) throw new CommandError(exit, `${path}: ${what}`);
}

/** @returns undefined for an error that is our own fault: it deserves its stack. */
export function failureOf(error: unknown, command: string): Failure | undefined {
  if (error instanceof ClusterError) {
    const { code, message } = error;
    const help =
      code === "NETWORK_EXCEPTION"
        ? "Is a broker running there? `varve up` starts a cluster; --bootstrap names another."
        : errorTable[code].about;
    return { exitCode: exitCodes[exitOf(code)].code, code, message, help };
  }
  if (error instanceof UsageError) {
    return {
      exitCode: exitCodes.usage.code,
      code: undefined,
      message: error.problems.join("\n"),
      help: `\`varve ${command} --help\` shows what there is.`,
    };
  }
  if (error instanceof CommandError) {
    const { exit, message, help, cause } = error;
    return { exitCode: exitCodes[exit].code, code: cause instanceof ClusterError ? cause.code : undefined, message, help };
  }
  const system = error instanceof Error && "code" in error && "path" in error ? systemMessages[String(error.code)] : undefined;
  if (system === undefined) return undefined;
  const [exit, what] = system;
  return {
    exitCode: exitCodes[exit].code,
    code: undefined,
    message: `${String((error as { path?: unknown }).path)}: ${what}`,
    help: undefined,
  };
}

/** The lines that a person reads. */
export function failureText({ code, message, help }: Failure): string {
  const lines = message.split("\n").map((line) => `varve: ${line}`);
  if (help !== undefined) lines.push(`       ${code === undefined ? "" : `${code}: `}${help}`);
  return lines.join("\n");
}

/** Always has a code and help: where the failure has none, those of its exit code, such as NOT_FOUND. */
export function failureJson({ exitCode, code, message, help }: Failure): string {
  const [exit, { about }] = Object.entries(exitCodes).find(([, row]) => row.code === exitCode)!;
  return JSON.stringify({ error: { code: code ?? exit.replaceAll(/[A-Z]/g, "_$&").toUpperCase(), message, help: help ?? about } });
}
