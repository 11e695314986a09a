// Measures CPU time, which says how much work a test does however busy the machine is.

import { existsSync, readFileSync } from "node:fs";

export interface Duration {
  readonly seconds: number;
  /** Includes child processes. Where the platform does not report it for them, a program's equals `seconds`. */
  readonly cpuSeconds: number;
}

const statFile = "/proc/self/stat";
const ticksPerSecond = 100;

/** The CPU seconds of this process's exited children and their descendants. Undefined without /proc. */
export function childrenCpuSeconds(): number | undefined {
  if (!existsSync(statFile)) return undefined;
  // Fields 16 and 17 of proc_pid_stat(5), counted here from the field after the command's name.
  const [user, system] = readFileSync(statFile, "utf8").split(") ").at(-1)!.split(" ").slice(13, 15);
  return (Number(user) + Number(system)) / ticksPerSecond;
}

/** The CPU seconds of this process, with those of its exited children where the platform reports them. */
export function totalCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6 + (childrenCpuSeconds() ?? 0);
}
