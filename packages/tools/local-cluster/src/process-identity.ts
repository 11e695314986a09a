// Checks that a pid from a file still belongs to the recorded process, since pids are reused.
// Each check fails if the system cannot tell.

import { execFile } from "node:child_process";
import { join, resolve } from "node:path";
import process from "node:process";
import { lockHolder } from "@varve/runtime/node";

const toolMsMax = 30_000;

/** Whether the process holds the lock of a locked directory. Windows cannot tell. */
export async function holdsLock(directory: string, pid: number): Promise<boolean> {
  const holder = await lockHolder(directory);
  if (holder !== "hidden") return holder === pid;
  if (process.platform === "win32" || !isPid(pid)) return false;
  // macOS lists no locks, but only the holder keeps the lock file open.
  const lsof = process.platform === "darwin" ? "/usr/sbin/lsof" : "lsof";
  return (await outputOf(lsof, ["-t", "-a", "-p", String(pid), "--", resolve(directory, ".lock")])) === String(pid);
}

/** Whether the Windows process with this pid had started by the Unix time `timeMs`. False on other platforms. */
export async function hasRunOnWindowsSince(pid: number, timeMs: number): Promise<boolean> {
  if (process.platform !== "win32" || !isPid(pid)) return false;
  const shell = join(process.env.SystemRoot ?? "C:\\Windows", "System32/WindowsPowerShell/v1.0/powershell.exe");
  const command = `(Get-Process -Id ${pid}).StartTime.ToUniversalTime().ToString('o')`;
  return Date.parse(await outputOf(shell, ["-NoProfile", "-NonInteractive", "-Command", command])) <= timeMs;
}

function isPid(value: number): boolean {
  return Number.isInteger(value) && value > 0;
}

/** Runs a program and returns its standard output, which is empty if the program is missing. */
function outputOf(file: string, args: readonly string[]): Promise<string> {
  return new Promise((done) => {
    execFile(file, args, { timeout: toolMsMax, windowsHide: true }, (_, output) => done(output.trim()));
  });
}
