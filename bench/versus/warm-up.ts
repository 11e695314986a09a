// Repeats a load until it has stopped getting faster and the JIT compilers have stopped.

import { threadCpuSeconds } from "../load/proc.ts";

const roundsMin = 3;
const riseMax = 1.05;
/** Share of a core. On few cores, a busy JIT compiler holds the rate on a false plateau. */
const compilerLoadMax = 0.1;
const hotSpotCompilers = /^C[12] Compiler/;
/** V8's workers also collect garbage, which a bulk load never stops. */
const allCompilers = /^C[12] Compiler|V8Worker/;
/** One compilation delays many requests on a shared core, so a p99 needs the compilers nearly idle. */
const latencyCompilerLoadMax = 0.03;

export interface WarmUpOptions {
  /** Names the load in the progress line. */
  readonly label: string;
  /** Runs the load once, and resolves with its speed: higher is faster. */
  readonly round: () => Promise<number>;
  /** The brokers and the client. */
  readonly pids: readonly number[];
  /** Whether the row measures latency. */
  readonly isLatency: boolean;
  /** No round starts after this. */
  readonly secondsMax: number;
}

/** Prints each round's speed and compiler load. @returns false if the time ran out first. */
export async function warmUp({ label, round, pids, isLatency, secondsMax }: WarmUpOptions): Promise<boolean> {
  const compilers = isLatency ? allCompilers : hotSpotCompilers;
  const loadMax = isLatency ? latencyCompilerLoadMax : compilerLoadMax;
  const compilerSeconds = () => pids.reduce((sum, pid) => sum + threadCpuSeconds(pid, compilers), 0);
  const startMs = performance.now();
  const elapsedSeconds = () => (performance.now() - startMs) / 1_000;
  const speeds: number[] = [];
  let isWarm = false;
  process.stdout.write(`  warming up ${label}:`);
  do {
    const before = { seconds: elapsedSeconds(), compiler: compilerSeconds() };
    const speed = await round();
    const compilerLoad = (compilerSeconds() - before.compiler) / (elapsedSeconds() - before.seconds);
    isWarm = speeds.length + 1 >= roundsMin && speed <= riseMax * Math.max(...speeds) && compilerLoad <= loadMax;
    speeds.push(speed);
    process.stdout.write(` ${Math.round(speed)}${compilerLoad > 0 ? ` (JIT ${Math.round(compilerLoad * 100)}%)` : ""}`);
  } while (!isWarm && elapsedSeconds() < secondsMax);
  process.stdout.write(`; ${isWarm ? "stable" : "time limit"} after ${Math.round(elapsedSeconds())} s\n`);
  return isWarm;
}
