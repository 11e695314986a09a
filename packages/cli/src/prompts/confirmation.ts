// Prompts for confirmation before an irreversible action. Scripts pass --yes instead.

import { createInterface } from "node:readline/promises";
import { CommandError } from "../failures/failure.ts";

interface Streams {
  readonly stdin: NodeJS.ReadStream;
  readonly stderr: NodeJS.WriteStream;
}

/**
 * Asks the user on the terminal to confirm an action.
 * @returns false if there is no terminal.
 * @throws {CommandError} on Ctrl-C, Ctrl-D or abort.
 */
export async function isConfirmed(question: string, { stdin, stderr }: Streams, signal: AbortSignal): Promise<boolean> {
  if (stdin.isTTY !== true || stderr.isTTY !== true) return false;
  const terminal = createInterface({ input: stdin, output: stderr });
  try {
    return /^y(es)?$/i.test((await terminal.question(`${question} [y/N] `, { signal })).trim());
  } catch (error) {
    if (!(error instanceof Error && error.name === "AbortError")) throw error;
    // End the prompt's line.
    stderr.write("\n");
    throw new CommandError("interrupted", "interrupted; nothing was done", { cause: error });
  } finally {
    terminal.close();
  }
}
