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

export function totalCpuSeconds(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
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

interface ProcessTimes {
  readonly pid: number;
  readonly parentPid: number;
  readonly seconds: number;
  readonly exitedChildrenSeconds: number;
}

function allProcesses(): readonly ProcessTimes[] {
  return readdirSync("/proc").flatMap((name) => {
    if (!/^[0-9]+$/.test(name)) return [];
    try {
      const fields = statFields(name).map(Number);
      const seconds = (fields[11]! + fields[12]!) / ticksPerSecond;
      const exitedChildrenSeconds = (fields[13]! + fields[14]!) / ticksPerSecond;
      return { pid: Number(name), parentPid: fields[1]!, seconds, exitedChildrenSeconds };
    } catch {
      // The process exited after the listing.
      return [];
    }
  });
}

/** CPU time of this process and its descendants, running or exited. */
export function ownCpuSeconds(): number {
  const processes = allProcesses();
  const own = processes.filter(({ pid }) => pid === process.pid);
  for (const { pid } of own) own.push(...processes.filter(({ parentPid }) => parentPid === pid));
  return own.reduce((sum, { seconds, exitedChildrenSeconds }) => sum + seconds + exitedChildrenSeconds, 0);
}

const kernelParentPid = 2;

/** CPU time of kernel threads, which includes page cache writeback. */
export function kernelCpuSeconds(): number {
  const threads = allProcesses().filter(({ parentPid }) => parentPid === kernelParentPid);
  return threads.reduce((sum, { seconds }) => sum + seconds, 0);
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
