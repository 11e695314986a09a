// Parts of printed example commands. On Windows they work in both cmd and PowerShell.

import { usualShell } from "@varve/runtime/node";

/** A command that prints some lines, to pipe into another. */
export function sampleLinesCommand(): string {
  return usualShell() === "windows" ? "echo hello" : "seq 1000";
}

/** The indented lines that show a command with a remark. In cmd and in macOS's zsh, a typed `#` begins no comment. */
export function remarkedCommand(indent: string, command: string, remark: string): string {
  return usualShell() === "bash" ? `${indent}${command}    # ${remark}` : `${indent}${command}\n${indent}  (${remark})`;
}
