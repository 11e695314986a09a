// What a preset gives the runner for one seed.

import type { FileSystem, SimNode, World, WorldFaults } from "@varve/sim";
import type { HistoryEvent } from "../support/workload/history.ts";
import type { Configuration } from "./configuration.ts";

export type LogLine = SimNode["logBook"]["lines"][number];

export interface SeedPlan {
  /** The faults of the world from its start. */
  readonly faults: WorldFaults;
  /** The file system of every machine. Default: posix. */
  readonly fileSystem?: FileSystem | undefined;
  /** The workloads and events, if the preset mixes features. */
  readonly features?: readonly string[];
  /** The cluster, its clients and their faults, if the preset is a deep one. */
  readonly configuration?: Configuration;
  start(world: World): SeedRun;
}

export interface SeedRun {
  /** Grows while the seed runs. */
  readonly violations: string[];
  readonly history?: readonly HistoryEvent[];
  /** Advances the world through all phases and checks. @throws {SimulationError} */
  run(): Promise<void>;
  /** Checks the invariants after an event. @param ran the machine whose code ran. */
  observe(ran: string | undefined): void;
  /** Whether a fault or a declared cost explains an error in this machine's log. */
  mayLogError(machine: string, line: LogLine): boolean;
  operationCount(): number;
}
