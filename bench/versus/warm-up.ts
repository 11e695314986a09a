// Repeats a load until it has stopped getting faster and the JVMs have stopped compiling.

import { threadCpuSeconds } from "@varve/cli/load";

const roundsMin = 3;
const riseMax = 1.05;
/** Share of a core. On few cores, a busy JIT compiler holds the rate on a false plateau. */
const compilerLoadMax = 0.1;

export interface WarmUpOptions {
  /** Names the load in the progress line. */
  readonly label: string;
  /** Runs the load once, and resolves with its speed: higher is faster. */
  readonly round: () => Promise<number>;
  /** The brokers and the client. */
  readonly pids: readonly number[];
  /** No round starts after this. */
  readonly secondsMax: number;
}

/** Prints each round's speed and compiler load. @returns false if the time ran out first. */
export async function warmUp({ label, round, pids, secondsMax }: WarmUpOptions): Promise<boolean> {
  const compilerSeconds = () => pids.reduce((sum, pid) => sum + threadCpuSeconds(pid, /^C[12] Compiler/), 0);
  const startMs = performance.now();
  const elapsedSeconds = () => (performance.now() - startMs) / 1_000;
  const speeds: number[] = [];
  let isWarm = false;
  process.stdout.write(`  warming up ${label}:`);
  do {
    const before = { seconds: elapsedSeconds(), compiler: compilerSeconds() };
    const speed = await round();
    const compilerLoad = (compilerSeconds() - before.compiler) / (elapsedSeconds() - before.seconds);
    isWarm =
      speeds.length + 1 >= roundsMin && speed <= riseMax * Math.max(...speeds) && compilerLoad <= compilerLoadMax;
    speeds.push(speed);
    process.stdout.write(` ${Math.round(speed)}${compilerLoad > 0 ? ` (JIT ${Math.round(compilerLoad * 100)}%)` : ""}`);
  } while (!isWarm && elapsedSeconds() < secondsMax);
  process.stdout.write(`; ${isWarm ? "stable" : "time limit"} after ${Math.round(elapsedSeconds())} s\n`);
  return isWarm;
}
