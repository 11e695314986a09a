// Loaded into a broker with `--import`. On SIGUSR2, it takes the reading that a file names.

import { readFileSync, writeFileSync } from "node:fs";

export type Reading = keyof typeof readings;

const directory = process.env.BENCH_PROBE_DIRECTORY!;
/** A busy loop runs the timer this late, so a block is overstated by at most this much. */
const turnMs = 10;
let lastCpuMs = 0;
let longestBlockMs = 0;
let turns: NodeJS.Timeout | undefined;

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

function endTurn(): void {
  const nowMs = cpuMs();
  longestBlockMs = Math.max(longestBlockMs, nowMs - lastCpuMs);
  lastCpuMs = nowMs;
}

const readings = {
  liveBytes(): number {
    // The second collection waits until the first has freed its buffers.
    globalThis.gc!();
    globalThis.gc!();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  },
  longestBlockMs(): number {
    const result = turns === undefined ? 0 : longestBlockMs;
    turns ??= setInterval(endTurn, turnMs).unref();
    longestBlockMs = 0;
    return result;
  },
};

process.on("SIGUSR2", () => {
  endTurn();
  const reading = readFileSync(`${directory}/request`, "utf8") as Reading;
  writeFileSync(`${directory}/response`, String(readings[reading]()));
  lastCpuMs = cpuMs();
});
