// Runs seeds in worker processes, to use all cores and to contain hangs and out-of-memory crashes.

import { type ChildProcess, fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import { simulationHeapFlags } from "../runner/heap-flags.ts";
import type { SeedKind, SeedOutcome } from "./run-seed.ts";
import type { SeedRequest } from "./worker.ts";

/**
 * Workers are recycled because each seed leaks about 30 MB: Node retains the listeners of a
 * composite AbortSignal until it aborts, and those of a killed simulated process retain its world.
 */
const seedsPerProcessMax = 30;
const execArgv = [...process.execArgv, ...simulationHeapFlags];

export interface WorkersOptions {
  readonly kind: SeedKind;
  readonly seeds: readonly number[];
  readonly jobs: number;
  readonly done: (outcome: SeedOutcome) => void;
}

/** Resolves when every seed has an outcome. A worker that crashes, or that its watchdog kills, counts as a violation. */
export async function runSeeds({ kind, seeds, jobs, done }: WorkersOptions): Promise<void> {
  const waiting = seeds.values();
  await Promise.all(Array.from({ length: Math.min(jobs, seeds.length) }, () => runNext(kind, waiting, done)));
}

/** Runs seeds until none is left. The worker is reused because JIT warm-up takes seconds. */
async function runNext(kind: SeedKind, waiting: Iterable<number>, done: (outcome: SeedOutcome) => void): Promise<void> {
  let child: ChildProcess | undefined;
  let seedsOfChild = 0;
  for (const seed of waiting) {
    if (seedsOfChild === seedsPerProcessMax) {
      child?.disconnect();
      child = undefined;
    }
    if (child === undefined) {
      child = fork(fileURLToPath(new URL("worker.ts", import.meta.url)), {
        execArgv,
        stdio: ["ignore", "inherit", "inherit", "ipc"],
      });
      seedsOfChild = 0;
    }
    seedsOfChild += 1;
    const outcome = await runInWorker(child, { seed, kind });
    if (outcome.hash === "") {
      child.kill("SIGKILL");
      child = undefined;
    }
    done(outcome);
  }
  child?.disconnect();
}

function runInWorker(child: ChildProcess, request: SeedRequest): Promise<SeedOutcome> {
  return new Promise((resolve) => {
    const exited = (code: number | null, signal: string | null) =>
      settle(failedOutcome(request.seed, `its process ended with ${signal ?? `code ${code}`}`));
    const settle = (outcome: SeedOutcome): void => {
      child.off("message", settle);
      child.off("exit", exited);
      resolve(outcome);
    };
    child.once("message", settle);
    child.once("exit", exited);
    child.send(request);
  });
}

function failedOutcome(seed: number, violation: string): SeedOutcome {
  return { seed, hash: "", violations: [violation], events: 0, virtualMs: 0, operations: 0, counts: {}, tail: [] };
}
