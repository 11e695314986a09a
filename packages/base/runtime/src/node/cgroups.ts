// Reads the limits of this process's cgroup and its ancestors, which all apply. Node's own figures leave the
// ancestors out, and under cgroup v1 mistake a reservation for a limit. Source: cgroups(7).

import process from "node:process";

/** Reads a text file, or returns "" if it cannot be read. */
export type ReadText = (path: string) => string;

export function readSystemFile(path: string): string {
  try {
    return process.getBuiltinModule("node:fs").readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** The cores that the cgroups allow, or Infinity. */
export function cgroupCores(read: ReadText): number {
  const ratio = ([quota, period]: readonly string[]) => Number(quota) / Number(period);
  return lowest([
    ...cgroupsOf(read, "").map((group) => ratio(read(`${group}/cpu.max`).split(" "))),
    ...cgroupsOf(read, "cpu").map((group) =>
      ratio([read(`${group}/cpu.cfs_quota_us`), read(`${group}/cpu.cfs_period_us`)]),
    ),
  ]);
}

/** The bytes of memory that the cgroups allow, or Infinity. */
export function cgroupMemoryBytes(read: ReadText): number {
  const files = [
    ...cgroupsOf(read, "").flatMap((group) => [`${group}/memory.max`, `${group}/memory.high`]),
    ...cgroupsOf(read, "memory").map((group) => `${group}/memory.limit_in_bytes`),
  ];
  return lowest(files.map((file) => Number(read(file))));
}

/** Ignores what stands for no limit: a missing file, "max" and -1. */
function lowest(limits: readonly number[]): number {
  return Math.min(...limits.filter((limit) => limit > 0));
}

/**
 * The directories of this process's cgroup and its ancestors.
 * @param controller of cgroup v1; empty for v2.
 */
function cgroupsOf(read: ReadText, controller: string): readonly string[] {
  const entries = read("/proc/self/cgroup").matchAll(/^\d+:([^:\n]*):(\/.*)$/gm);
  const path = [...entries].find(([, controllers]) => controllers!.split(",").includes(controller))?.[2];
  if (path === undefined) return [];
  const { posix } = process.getBuiltinModule("node:path");
  const names = path.split("/");
  return names.map((_, at) => posix.join("/sys/fs/cgroup", controller, ...names.slice(0, at + 1)));
}
