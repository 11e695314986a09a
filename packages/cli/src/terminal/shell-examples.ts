// Parts of printed example commands. On Windows they work in both cmd and PowerShell.

import { usualShell } from "@varve/runtime/node";

/** An example shell command that prints some lines, for hints that pipe input into `varve`. */
export function sampleLinesCommand(): string {
  return usualShell() === "windows" ? "echo hello" : "seq 1000";
}

/**
 * Formats an example command with a remark, as indented lines. Only bash gets the remark as a comment: in cmd and
 * in macOS's zsh, a typed `#` begins none.
 */
export function remarkedCommand(indent: string, command: string, remark: string): string {
  return usualShell() === "bash" ? `${indent}${command}    # ${remark}` : `${indent}${command}\n${indent}  (${remark})`;
}
