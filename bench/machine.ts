// Describes the benchmark machine and measures interference from other work.

import { readFileSync } from "node:fs";
import { availableParallelism, cpus, release, totalmem } from "node:os";
import { kernelCpuSeconds, machineTicks, ownCpuSeconds, ticksPerSecond } from "./load/proc.ts";

export interface Machine {
  readonly processor: string;
  readonly processors: number;
  readonly memoryGib: number;
  readonly kernel: string;
  readonly fileSystem: string;
  readonly node: string;
}

/** @param directory a path on the disk under test. */
export function machine(directory: string): Machine {
  return {
    processor: cpus()[0]?.model ?? "unknown",
    processors: availableParallelism(),
    memoryGib: Math.round(totalmem() / 2 ** 30),
    kernel: release(),
    fileSystem: fileSystemOf(directory),
    node: process.version,
  };
}

/** The file system type of the deepest mount that contains `directory`. */
function fileSystemOf(directory: string): string {
  let [type, longest] = ["unknown", -1];
  for (const line of readFileSync("/proc/mounts", "utf8").split("\n")) {
    const [, point = "", kind = ""] = line.split(" ");
    const isAbove = directory === point || directory.startsWith(point.endsWith("/") ? point : `${point}/`);
    if (isAbove && point.length > longest) [type, longest] = [kind, point.length];
  }
  return type;
}

/** Fractions of total CPU time. */
export interface Noise {
  /** Used by other programs. Kernel threads count as ours, since they do our writeback. */
  readonly foreign: number;
  /** Taken by the hypervisor. */
  readonly steal: number;
}

/** A pair is repeated if either fraction exceeds this. */
export const noiseShareMax = 0.05;

/** Starts measuring. Call the result at the end of the pair. */
export function watchNoise(): () => Noise {
  const before = { ticks: machineTicks(), own: ownCpuSeconds(), kernel: kernelCpuSeconds() };
  return () => {
    const ticks = machineTicks();
    const all = ticks.all - before.ticks.all;
    const steal = ticks.steal - before.ticks.steal;
    const busy = all - (ticks.idle - before.ticks.idle) - steal;
    const ours = (ownCpuSeconds() - before.own + kernelCpuSeconds() - before.kernel) * ticksPerSecond;
    return { foreign: Math.max(0, busy - ours) / all, steal: steal / all };
  };
}
