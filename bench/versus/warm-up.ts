// Repeats a load until it has stopped getting faster and the JIT compilers have stopped.

import { threadCpuSeconds } from "../load/proc.ts";
import { loadSeconds } from "./free-pages.ts";

/** The rounds that precede the steady ones. */
const earlierRoundsMin = 2;
const riseMax = 1.05;
/** Share of a core. On few cores, a busy JIT compiler holds the rate on a false plateau. */
const throughputCompilerLoadMax = 0.1;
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
  /** How many successive rounds must show no gain. */
  readonly steadyRounds: number;
  /** No round starts after this. */
  readonly secondsMax: number;
}

export interface Round {
  readonly speed: number;
  /** The share of a core that the JIT compilers took. */
  readonly compilerLoad: number;
}

/** Whether none of the last rounds clearly beat the best round before them, and the compilers were idle over them. */
export function isSteady(
  rounds: readonly Round[],
  { steadyRounds, compilerLoadMax }: { readonly steadyRounds: number; readonly compilerLoadMax: number },
): boolean {
  const [earlier, last] = [rounds.slice(0, -steadyRounds), rounds.slice(-steadyRounds)];
  if (earlier.length < earlierRoundsMin) return false;
  const best = (some: readonly Round[]) => Math.max(...some.map(({ speed }) => speed));
  const meanCompilerLoad = last.reduce((sum, { compilerLoad }) => sum + compilerLoad, 0) / steadyRounds;
  return best(last) <= riseMax * best(earlier) && meanCompilerLoad <= compilerLoadMax;
}

/** Prints each round's speed and compiler load. @returns false if the time ran out first. */
export async function warmUp(options: WarmUpOptions): Promise<boolean> {
  const { label, round, pids, isLatency, steadyRounds, secondsMax } = options;
  const compilers = isLatency ? allCompilers : hotSpotCompilers;
  const rule = { steadyRounds, compilerLoadMax: isLatency ? latencyCompilerLoadMax : throughputCompilerLoadMax };
  const startSeconds = loadSeconds();
  const elapsedSeconds = () => loadSeconds() - startSeconds;
  const rounds: Round[] = [];
  process.stdout.write(`  warming up ${label}:`);
  do {
    const before = { seconds: elapsedSeconds(), compiler: compilerSeconds(pids, compilers) };
    const speed = await round();
    const compilerLoad = (compilerSeconds(pids, compilers) - before.compiler) / (elapsedSeconds() - before.seconds);
    rounds.push({ speed, compilerLoad });
    process.stdout.write(` ${Math.round(speed)}${compilerLoad > 0 ? ` (JIT ${Math.round(compilerLoad * 100)}%)` : ""}`);
  } while (!isSteady(rounds, rule) && elapsedSeconds() < secondsMax);
  const isWarm = isSteady(rounds, rule);
  process.stdout.write(`; ${isWarm ? "steady" : "time limit"} after ${Math.round(elapsedSeconds())} s\n`);
  return isWarm;
}

/** CPU time of the JIT compilers in those of the processes that are JVMs. */
export function hotSpotCompilerSeconds(pids: readonly number[]): number {
  return compilerSeconds(pids, hotSpotCompilers);
}

function compilerSeconds(pids: readonly number[], threads: RegExp): number {
  return pids.reduce((sum, pid) => sum + threadCpuSeconds(pid, threads), 0);
}
