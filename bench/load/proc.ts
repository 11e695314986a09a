// Reads CPU time and resident memory synchronously from Linux's /proc.

import { readdirSync, readFileSync } from "node:fs";

/** USER_HZ, the unit of times in /proc. */
export const ticksPerSecond = 100;

/** Fields after the command name, which may contain spaces: [1] is ppid, [11] utime, [12] stime. */
function statFields(pid: number | string): readonly string[] {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}

/**
 * User plus system time of all threads, at 10 ms resolution.
 * @throws if the process does not exist.
 */
export function cpuSeconds(pid: number): number {
  const fields = statFields(pid);
  return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond;
}

/** CPU time of the process's live threads whose name matches. */
export function threadCpuSeconds(pid: number, name: RegExp): number {
  let ticks = 0;
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    try {
      if (!name.test(readFileSync(`/proc/${pid}/task/${id}/comm`, "utf8"))) continue;
      const fields = statFields(`${pid}/task/${id}`);
      ticks += Number(fields[11]) + Number(fields[12]);
    } catch {
      // The thread exited after the listing.
    }
  }
  return ticks / ticksPerSecond;
}

/** Time since the process started, at 10 ms resolution. */
export function ageSeconds(pid: number): number {
  const startTicks = Number(statFields(pid)[19]);
  return Number.parseFloat(readFileSync("/proc/uptime", "utf8")) - startTicks / ticksPerSecond;
}

/** CPU time of this process and its exited children. */
export function ownCpuSeconds(): number {
  const fields = statFields("self");
  return [11, 12, 13, 14].reduce((sum, at) => sum + Number(fields[at]), 0) / ticksPerSecond;
}

const kernelParent = "2";

/** CPU time of kernel threads, which includes page cache writeback. */
export function kernelCpuSeconds(): number {
  let ticks = 0;
  for (const name of readdirSync("/proc")) {
    if (!/^[0-9]+$/.test(name)) continue;
    try {
      const fields = statFields(Number(name));
      if (fields[1] === kernelParent) ticks += Number(fields[11]) + Number(fields[12]);
    } catch {
      // The process exited after the listing.
    }
  }
  return ticks / ticksPerSecond;
}

/** VmRSS. @throws when there is no such process. */
export function residentBytes(pid: number): number {
  const match = /^VmRSS:\s+([0-9]+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"));
  return Number(match?.[1]) * 1_024;
}

/** Ticks since boot, summed over all CPUs. */
export interface MachineTicks {
  readonly all: number;
  /** Includes iowait. */
  readonly idle: number;
  /** Time that the hypervisor gave to other guests. */
  readonly steal: number;
}

export function machineTicks(): MachineTicks {
  // cpu  user nice system idle iowait irq softirq steal guest guest_nice; a guest's time is part of user time.
  const [, ...fields] = readFileSync("/proc/stat", "utf8").split("\n", 1)[0]?.split(/\s+/) ?? [];
  const ticks = fields.slice(0, 8).map(Number);
  return {
    all: ticks.reduce((sum, value) => sum + value, 0),
    idle: (ticks[3] ?? 0) + (ticks[4] ?? 0),
    steal: ticks[7] ?? 0,
  };
}
