// Stops a child process gracefully, and recognises a killed one, also on Windows, which has no signals.

import type { ChildProcess } from "node:child_process";
import process from "node:process";

/** The IPC message that stands for SIGTERM on Windows and Deno. */
export const shutdownMessage = "shutdown";

/**
 * Asks a child to shut down. It must have an IPC channel, and handle both SIGTERM and `shutdownMessage`.
 * Does nothing after the child's exit.
 */
export function requestShutdown(child: ChildProcess): void {
  // On Windows, Node turns SIGTERM into a hard kill. Deno reports the signal in place of the child's exit code.
  if (process.platform === "win32" || process.versions.deno !== undefined) {
    if (child.connected) child.send(shutdownMessage, () => {});
    return;
  }
  child.kill("SIGTERM");
  // A suspended process handles the signal only after it resumes.
  child.kill("SIGCONT");
}

/** Whether a child has ended by SIGKILL. Unless the parent sent it, Windows reports that only as exit code 1. */
export function wasKilled({ exitCode, signalCode }: ChildProcess): boolean {
  return signalCode === "SIGKILL" || (process.platform === "win32" && exitCode === 1);
}
