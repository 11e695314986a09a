// The operating system's conventions for shells, terminals and file names.

import { join } from "node:path";
import { isWindowsDeviceName } from "../file-names.ts";

/** The shell that a printed command must suit. "windows" stands for both cmd and PowerShell. */
export function usualShell(): "bash" | "zsh" | "windows" {
  if (process.platform === "win32") return "windows";
  return process.platform === "linux" ? "bash" : "zsh";
}

/** The path from which a process reads its terminal, even if stdin is redirected. */
export function terminalDevicePath(): string {
  return process.platform === "win32" ? "\\\\.\\CONIN$" : "/dev/tty";
}

/** The default directory of a user's configuration files. @param variable reads the environment. */
export function userConfigDirectory(variable: (name: string) => string | undefined): string | undefined {
  if (process.platform === "win32") return variable("APPDATA");
  const home = variable("HOME");
  return home && join(home, ".config");
}

/** Returns a file name unchanged, or with a leading "+" if this system would take it for a device. */
export function usableFileName(name: string): string {
  return process.platform === "win32" && isWindowsDeviceName(name) ? `+${name}` : name;
}
