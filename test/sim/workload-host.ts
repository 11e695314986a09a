// What a workload uses of the simulation that runs it.

import type { World } from "@varve/sim";
import type { SharedState } from "./clients/shared-state.ts";
import type { ClusterObserver } from "./cluster-observer.ts";
import type { Configuration } from "./configuration.ts";
import type { FaultContext } from "./faults/server-faults.ts";
import type { Invariants } from "./invariants/invariants.ts";
import type { SupervisedServer } from "./supervised-server.ts";

export interface WorkloadHost {
  readonly world: World;
  readonly configuration: Configuration;
  readonly servers: readonly SupervisedServer[];
  readonly observer: ClusterObserver;
  readonly invariants: Invariants;
  readonly shared: SharedState;
  readonly faultContext: FaultContext;
  resetInvariants(): void;
  report(what: string): void;
  waitFor(problem: string, condition: () => boolean): Promise<void>;
  pollUntil(what: string, missing: () => string | undefined, withinMs: number): Promise<void>;
}
