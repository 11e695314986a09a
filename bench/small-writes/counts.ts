// Counts what three brokers do for one event of the small-writes workload. Unlike times, these figures hardly depend
// on the machine.

import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { varveProgram } from "../broker-process.ts";
import { startCluster } from "../cluster-processes.ts";
import { probeEnvironment, probeFlags, readCounts, startCountingCalls } from "../counts/probed-counts.ts";
import { countSystemCalls, type SystemCalls } from "../counts/system-calls.ts";
import { type LockStep, openLockStep, varveEvents } from "./events.ts";

const countNames = ["calls", "bytes", "promises", "timers", "turns"] as const;

/** Sums over the brokers. `calls` are of JavaScript functions, and `bytes` are allocated on the heap. */
export type Counts = Readonly<Record<(typeof countNames)[number], number>>;

export interface EventCounts {
  /** What an event adds to the work of idle brokers. */
  readonly perEvent: Counts;
  /** Heartbeats and periodic checks. */
  readonly perIdleSecond: Counts;
  /** Per event at `pacedPerSecond`, including the idle work. Absent unless it was asked for. */
  readonly systemCalls?: SystemCalls;
}

export interface CountOptions {
  /** On the disk under test; empty for the system's temporary directory. */
  readonly directory: string;
  /** How many events each count but that of system calls covers. */
  readonly events: number;
  readonly idleSeconds: number;
  /** For how long to count system calls, which needs `perf`. With 0 they are not counted. */
  readonly pacedSeconds: number;
}

export const pacedPerSecond = 100;
/** At this rate the idle work is a small part of a count, so that its variation matters little. */
const quickPerSecond = 400;

/** V8 optimizes after fewer calls, so that a short warm-up reaches the code of a broker that has run for hours. */
const earlyOptimization = ["--invocation-count-for-maglev=40", "--invocation-count-for-turbofan=150"];

export async function countEvents({
  directory,
  events,
  idleSeconds,
  pacedSeconds,
}: CountOptions): Promise<EventCounts> {
  await using resources = new AsyncDisposableStack();
  const readings = directory || tmpdir();
  const program = varveProgram();
  const cluster = await startCluster({
    directory,
    program: { ...program, args: [...earlyOptimization, ...probeFlags, ...program.args] },
    // The scrub runs once a day, and would fall into one count by chance.
    environment: { ...probeEnvironment(readings), VARVE_SCRUB_BYTES_PER_SECOND: "0" },
  });
  resources.defer(() => cluster.end());
  const pids = cluster.servers.map(({ pid }) => pid);
  const load = resources.use(await openLockStep(varveEvents(cluster.servers.map(({ address }) => address))));
  const count = () => countBesideIdle(readings, pids, load, events, idleSeconds);

  await load.run(events, quickPerSecond);
  const optimized = await count();
  const systemCalls = pacedSeconds > 0 ? await countPaced(pids, load, pacedSeconds * pacedPerSecond) : undefined;
  for (const pid of pids) startCountingCalls(pid);
  await load.run(events / 10, quickPerSecond);
  const { perEvent, perIdleSecond } = await count();
  return {
    perEvent: { ...optimized.perEvent, calls: perEvent.calls },
    perIdleSecond: { ...optimized.perIdleSecond, calls: perIdleSecond.calls },
    ...(systemCalls && { systemCalls }),
  };
}

async function countPaced(pids: readonly number[], load: LockStep, events: number): Promise<SystemCalls> {
  const { all, socketWrites } = await countSystemCalls(pids, () => load.run(events, pacedPerSecond));
  return { all: all / events, socketWrites: socketWrites / events };
}

/** Counts a run of events and an idle time, and takes the idle work out of the run. */
async function countBesideIdle(
  directory: string,
  pids: readonly number[],
  load: LockStep,
  events: number,
  idleSeconds: number,
): Promise<EventCounts> {
  const read = async () => {
    const seconds = performance.now() / 1_000;
    const readings = await Promise.all(pids.map((pid) => readCounts(directory, pid)));
    return { seconds, ...countsOf((name) => readings.reduce((sum, reading) => sum + reading[name], 0)) };
  };
  const start = await read();
  await load.run(events, quickPerSecond);
  const busy = await read();
  await sleep(idleSeconds * 1_000);
  const idle = await read();
  const perIdleSecond = countsOf((name) => (idle[name] - busy[name]) / (idle.seconds - busy.seconds));
  const busySeconds = busy.seconds - start.seconds;
  const perEvent = countsOf((name) => (busy[name] - start[name] - busySeconds * perIdleSecond[name]) / events);
  return { perEvent, perIdleSecond };
}

function countsOf(count: (name: keyof Counts) => number): Counts {
  return Object.fromEntries(countNames.map((name) => [name, count(name)])) as Counts;
}
