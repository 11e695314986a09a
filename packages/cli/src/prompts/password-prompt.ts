// Prompts for passwords on the terminal, without echo. Standard input may carry data, and is not read.

import { openSync } from "node:fs";
import process from "node:process";
import { terminalDevicePath } from "@varve/runtime/node";
import { CommandError } from "../failures/failure.ts";

/**
 * Prompts for passwords on the terminal, without echo.
 * @returns one answer per question, or undefined if there is no terminal.
 * @throws {CommandError} on Ctrl-C, Ctrl-D or abort.
 */
export async function promptPasswords(
  questions: readonly string[],
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  const descriptor = openTerminal();
  if (descriptor === undefined) return undefined;
  const [{ createInterface }, { ReadStream }] = await Promise.all([import("node:readline"), import("node:tty")]);
  const input = new ReadStream(descriptor);
  // Without an output, readline edits the line but shows nothing.
  const terminal = createInterface({ input, terminal: true, historySize: 0, signal });
  terminal.on("SIGCONT", () => terminal.resume());
  const lines = terminal[Symbol.asyncIterator]();
  const answers: string[] = [];
  try {
    for (const question of questions) {
      process.stderr.write(question);
      const { done, value } = await lines.next();
      process.stderr.write("\n");
      if (done) throw new CommandError("interrupted", "interrupted; nothing was done");
      answers.push(value);
    }
    return answers;
  } finally {
    terminal.close();
    input.destroy();
  }
}

function openTerminal(): number | undefined {
  if (process.stderr.isTTY !== true) return undefined;
  try {
    return openSync(terminalDevicePath(), "r+");
  } catch {
    return undefined;
  }
}
