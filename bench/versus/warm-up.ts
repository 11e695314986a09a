// Repeats a load until its rate has stopped rising and the JVMs have stopped compiling.

import { threadCpuSeconds } from "@varve/load";

const riseMax = 1.05;
/** Share of a core. On few cores, a busy JIT compiler holds the rate on a false plateau. */
const compilerLoadMax = 0.1;

/**
 * @param run runs the load once and resolves with its rate.
 * @returns false if the time ran out first.
 */
export async function warmUp(run: () => Promise<number>, pids: readonly number[], secondsMax: number): Promise<boolean> {
  const compilerSeconds = () => pids.reduce((sum, pid) => sum + threadCpuSeconds(pid, /^C[12] Compiler/), 0);
  const deadlineMs = performance.now() + secondsMax * 1_000;
  const rates: number[] = [];
  do {
    const before = { ms: performance.now(), compiler: compilerSeconds() };
    const rate = await run();
    const compilerLoad = ((compilerSeconds() - before.compiler) * 1_000) / (performance.now() - before.ms);
    if (rates.length >= 2 && rate <= riseMax * Math.max(...rates) && compilerLoad <= compilerLoadMax) return true;
    rates.push(rate);
  } while (performance.now() < deadlineMs);
  return false;
}
