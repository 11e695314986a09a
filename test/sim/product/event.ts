// The contract of an event. It changes the cluster as an operator or a fault would, and declares what that may cost.

import type { Random } from "@varve/sim";
import type { EventNeeds, Product } from "./product.ts";

export interface EventRun {
  /** Runs before the workloads start. */
  prepare?(): Promise<unknown>;
  /** Runs beside the workloads and the other events. */
  run(): Promise<unknown>;
  /** @returns what the last cluster has not kept of the event's changes. */
  check?(): Promise<readonly string[]>;
}

export interface ProductEvent extends EventNeeds {
  /** What it declares in `Costs`, in words. */
  readonly cost: string;
  /** Whether it gives the cluster a reason to demote a node. */
  readonly harmsNodes?: true;
  /** Whether it begins only when the other events have ended, since their time limits would not survive it. */
  readonly runsLast?: true;
  start(product: Product, random: Random): EventRun;
}
