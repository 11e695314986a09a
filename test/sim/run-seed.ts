// The runner: runs and checks one seed of any preset. The same seed always gives the same trace hash.

import { nodeCompression } from "@varve/runtime/node";
import { createWorld, heldTooLongCounter, SimulationError } from "@varve/sim";
import { banRealNetwork } from "../support/real-network.ts";
import type { HistoryEvent } from "../support/workload/history.ts";
import type { Configuration } from "./configuration.ts";
import { loadTables } from "./load-tables.ts";
import { describeError, type SeedOutcome } from "./outcome.ts";
import { type Preset, planSeed } from "./presets.ts";
import type { LogLine, SeedPlan, SeedRun } from "./seed-plan.ts";
import { hideFramesFromClients } from "./stack-frames.ts";
import { turn } from "./turn.ts";

/** A wait that takes more events is a livelock. */
const eventsMax = 5_000_000;

await loadTables();

/** The outcome, plus the material for debugging it. */
export interface SeedRecord {
  readonly outcome: SeedOutcome;
  readonly configuration: Configuration | undefined;
  readonly history: readonly HistoryEvent[] | undefined;
  /** The log lines of all machines, in the order of time. */
  log(): string;
}

/** Takes the arguments of `planSeed`. */
export function runSeed(seed: number, preset: Preset, features?: readonly string[]): Promise<SeedRecord> {
  return runPlan(seed, planSeed(seed, preset, features));
}

export async function runPlan(seed: number, plan: SeedPlan): Promise<SeedRecord> {
  const { faults, fileSystem, features, configuration } = plan;
  using ban = banRealNetwork();
  using _frames = hideFramesFromClients();
  using world = createWorld({
    seed,
    turn,
    compression: nodeCompression,
    faults,
    fileSystem,
    unhandledRejections: (listener) => {
      process.on("unhandledRejection", listener);
      return () => process.off("unhandledRejection", listener);
    },
    invariants: (ran) => running.observe(ran),
    eventsMax,
  });
  const running: SeedRun = plan.start(world);
  const { violations, history } = running;
  try {
    await running.run();
  } catch (error) {
    violations.push(
      `${error instanceof SimulationError ? "" : "the simulation itself failed: "}${describeError(error)}`,
    );
  }
  for (const attempt of ban.attempts) violations.push(`a process used the real network: ${attempt}`);
  const { trace } = world;
  if (trace.counts.has(heldTooLongCounter)) violations.push("a process renamed or removed a file that it held open");
  const lines = world.nodes
    .flatMap(({ name, logBook }) => logBook.lines.map((line) => [name, line] as const))
    .sort(([, one], [, other]) => one.timeMs - other.timeMs);
  for (const [machine, line] of lines) {
    if (line.level !== "error") trace.count(`log: ${line.message}`);
    else if (!running.mayLogError(machine, line)) violations.push(textOf(machine, line));
  }
  const outcome: SeedOutcome = {
    seed,
    hash: trace.hash,
    violations,
    events: world.scheduler.steps,
    virtualMs: world.nowMs,
    operations: running.operationCount(),
    counts: Object.fromEntries(trace.counts),
    // A seed that mixes features fails long after the cause, so its last events explain nothing.
    tail: violations.length === 0 || features !== undefined ? [] : trace.tail(),
    ...(features && { features }),
  };
  return {
    outcome,
    configuration,
    history,
    log: () => lines.map(([machine, line]) => textOf(machine, line)).join("\n"),
  };
}

function textOf(machine: string, { timeMs, level, message, fields }: LogLine): string {
  const details = JSON.stringify(fields, (_, value) => (value instanceof Error ? String(value) : value));
  return `${timeMs.toFixed(3)} ms ${machine} ${level} ${message} ${details}`;
}
