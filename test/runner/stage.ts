// What a stage of a test run is, and the programs that several stages start.

import type { Program } from "./run-program.ts";
import type { SeedSample } from "./seeds.ts";
import type { Tier } from "./tiers.ts";

/** How a stage's tests use the machine. queue.ts decides from it how many run at once. */
export type Load =
  /** Starts servers and clients as processes, and often waits for their timeouts. */
  | "processes"
  /** Runs in one process, but may depend on real timers. */
  | "real-time"
  /** Runs on simulated time, so its result does not depend on the CPU time that it gets. */
  | "simulated";

export interface Stage {
  readonly name: string;
  readonly tier: Tier;
  readonly load: Load;
  /** Replaces the weight that queue.ts gives each job of this load. With 2, two cores run one job at a time. */
  readonly weight?: number;
  /** The limit for the summed seconds of the stage's jobs. A stage that exceeds it is named, but does not fail. */
  readonly budgetSeconds: number;
  /** Matches the stage's test files among those of its tier. See `stageOf` for files that match several stages. */
  readonly files?: RegExp;
  /** A stage has either samples of seeds or test files. */
  readonly samples?: readonly SeedSample[];
  readonly programs?: readonly Program[];
}

/** A stage of `.ci/run full`. A plain `.ci/run` includes it only if one of its paths has changed. */
export interface Part extends Stage {
  /** Prefixes of the paths that belong to the part, besides its tests and the test code that they import. */
  readonly paths: readonly string[];
  /** What `.ci/run` must install or start for this part, beyond what all stages get. */
  readonly tools?: readonly (
    | "containers"
    | "kubernetes"
    | "namespaces"
    | "platforms"
    | "proxies"
    | "registries"
    | "terraform"
  )[];
}

export const brokerSeed = ["test/sim/main.ts", "--first-seed", "22"];
export const coverageSeeds = "test/sim/product/coverage/main.ts";
