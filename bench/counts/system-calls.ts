// Counts the system calls of running processes with the kernel's tracepoints, through `perf stat`. A tracer such as
// strace stops threads while they hold locks, which adds futex calls, and not the same number in each run.

import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Duplex } from "node:stream";
import { text } from "node:stream/consumers";

export interface SystemCalls {
  readonly all: number;
  readonly socketWrites: number;
}

/** Files are written with `pwrite64`. A `write` of 8 bytes wakes an event loop, and is shorter than any frame. */
const events = [
  ["--event", "raw_syscalls:sys_enter"],
  ["--event", "syscalls:sys_enter_write", "--filter", "count != 8"],
  ["--event", "syscalls:sys_enter_writev"],
];

/** Counts the calls that all threads of the processes make while `work` runs. It needs Linux, `perf` and root. */
export async function countSystemCalls(pids: readonly number[], work: () => Promise<unknown>): Promise<SystemCalls> {
  const options = ["--field-separator=,", "--delay=-1", "--control=fd:3,3", `--pid=${pids.join()}`];
  const perf = spawn("perf", ["stat", ...options, ...events.flat()], { stdio: ["ignore", "ignore", "pipe", "pipe"] });
  const control = perf.stdio[3] as Duplex;
  const output = Promise.all([text(perf.stderr!), once(perf, "exit")]).then(([printed]) => printed);
  // If perf fails, its output says why.
  control.on("error", () => {});
  const command = async (name: string) => {
    control.write(`${name}\n`);
    const printed = await Promise.race([new Promise<void>((resolve) => control.once("data", () => resolve())), output]);
    if (printed !== undefined) throw new Error(`perf cannot count system calls: ${printed}`);
  };
  try {
    await command("enable");
    await work();
    await command("disable");
  } finally {
    perf.kill("SIGINT");
  }
  const counts = Array.from((await output).matchAll(/^(\d+),/gm), ([, count]) => Number(count));
  if (counts.length !== events.length) throw new Error(`perf did not count every event: ${await output}`);
  const [all, writes, vectoredWrites] = counts as [number, number, number];
  return { all, socketWrites: writes + vectoredWrites };
}
