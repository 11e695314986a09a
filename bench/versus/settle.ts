// Waits for the machine to become idle between two runs.

import { execFileSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { totalCpuSeconds } from "../load/proc.ts";

const stepMs = 100;
const waitMsMax = 2_000;
/** CPU time has a resolution of 10 ms, so this allows one tick per step. */
const idleCpuSecondsMax = 0.015;

/**
 * Writes back the dirty pages of the directory's file system, and gives the processes a moment to finish
 * compiling and collecting garbage, so that the next run does not pay for the previous one.
 */
export async function settle(directory: string, pids: readonly number[]): Promise<void> {
  execFileSync("sync", ["--file-system", directory]);
  for (const deadlineMs = performance.now() + waitMsMax; performance.now() < deadlineMs;) {
    const before = totalCpuSeconds(pids);
    await sleep(stepMs);
    if (totalCpuSeconds(pids) - before <= idleCpuSecondsMax) return;
  }
}
