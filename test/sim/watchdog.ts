// Kills the process when a seed hangs. It counts CPU time and idle time, never the time spent waiting
// for a core, so an overloaded machine cannot fail a seed.

import { writeSync } from "node:fs";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";

export interface Limits {
  readonly cpuMsMax: number;
  /** How long the main thread may have nothing to do. A running simulation always has its next event. */
  readonly idleMsMax: number;
}

const checkMs = 200;

/** @returns a function that watches a run until it settles. */
export function startWatchdog(limits: Limits): <Value>(run: () => Promise<Value>) => Promise<Value> {
  // Only another thread can notice an endless synchronous loop.
  const thread = new Worker(new URL(import.meta.url), { workerData: limits });
  thread.unref();
  return async (run) => {
    thread.postMessage(cpuMs());
    const idleAtStartMs = performance.nodeTiming.idleTime;
    const timer = setInterval(() => {
      if (performance.nodeTiming.idleTime - idleAtStartMs > limits.idleMsMax)
        kill(`was idle for ${limits.idleMsMax} ms`);
    }, checkMs);
    try {
      return await run();
    } finally {
      clearInterval(timer);
      thread.postMessage(Number.POSITIVE_INFINITY);
    }
  };
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function kill(reason: string): void {
  writeSync(2, `the seed ${reason} and did not end\n`);
  process.kill(process.pid, "SIGKILL");
}

if (!isMainThread) {
  const { cpuMsMax } = workerData as Limits;
  let cpuAtStartMs = Number.POSITIVE_INFINITY;
  parentPort!.on("message", (ms: number) => {
    cpuAtStartMs = ms;
  });
  setInterval(() => {
    if (cpuMs() - cpuAtStartMs > cpuMsMax) kill(`used ${cpuMsMax} ms of CPU time`);
  }, checkMs);
}
