// Resolves `brokers: auto` from the cores and the memory that this process may use.

import { readFileSync } from "node:fs";
import { availableParallelism, totalmem } from "node:os";
import { posix } from "node:path";
import { brokersPerNodeMax, type ServerConfig } from "@varve/model";

/**
 * The cores that `brokers: auto` allows per broker. A busy broker's event loop fills a core, and its other threads
 * part of another.
 */
const coresPerBroker = 1.5;
/** The memory that `brokers: auto` allows per broker, including its share of the page cache. */
const bytesPerBroker = 2 ** 30;

export interface Machine {
  readonly cores: number;
  readonly memoryBytes: number;
  /** Reads a text file, or returns "" if it cannot be read. */
  read(path: string): string;
}

export function brokerCountOf({ brokers, roles }: ServerConfig, machine: Machine = thisMachine()): number {
  if (brokers !== "auto") return Number(brokers);
  if (!roles.includes("broker")) return 1;
  const count = Math.min(usableCores(machine) / coresPerBroker, usableBytes(machine) / bytesPerBroker);
  return Math.max(1, Math.min(Math.floor(count), brokersPerNodeMax));
}

function thisMachine(): Machine {
  const read = (path: string) => {
    try {
      return readFileSync(path, "utf8");
    } catch {
      return "";
    }
  };
  return { cores: availableParallelism(), memoryBytes: totalmem(), read };
}

function usableCores(machine: Machine): number {
  const { read } = machine;
  const ratio = ([quota, period]: readonly string[]) => Number(quota) / Number(period);
  return lowest([
    machine.cores,
    ...cgroupsOf(machine, "").map((group) => ratio(read(`${group}/cpu.max`).split(" "))),
    ...cgroupsOf(machine, "cpu").map((group) =>
      ratio([read(`${group}/cpu.cfs_quota_us`), read(`${group}/cpu.cfs_period_us`)]),
    ),
  ]);
}

function usableBytes(machine: Machine): number {
  const files = [
    ...cgroupsOf(machine, "").flatMap((group) => [`${group}/memory.max`, `${group}/memory.high`]),
    ...cgroupsOf(machine, "memory").map((group) => `${group}/memory.limit_in_bytes`),
  ];
  return lowest([machine.memoryBytes, ...files.map((file) => Number(machine.read(file)))]);
}

/** Returns the lowest of several cgroup limits. Ignores what stands for no limit: a missing file, "max" and -1. */
function lowest(limits: readonly number[]): number {
  return Math.min(...limits.filter((limit) => limit > 0));
}

/**
 * The directories of this process's cgroup and its ancestors, whose limits all apply. Node's own
 * figures leave some of them out, depending on its version. Source: cgroups(7).
 * @param controller of cgroup v1; empty for v2.
 */
function cgroupsOf({ read }: Machine, controller: string): readonly string[] {
  const entries = read("/proc/self/cgroup").matchAll(/^\d+:([^:\n]*):(\/.*)$/gm);
  const path = [...entries].find(([, controllers]) => controllers!.split(",").includes(controller))?.[2];
  if (path === undefined) return [];
  const names = path.split("/");
  return names.map((_, at) => posix.join("/sys/fs/cgroup", controller, ...names.slice(0, at + 1)));
}
