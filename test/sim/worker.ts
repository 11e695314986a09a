// A worker process: runs each seed that its parent sends and replies with the outcome.

import { runSeed, type SeedKind } from "./run-seed.ts";

export interface SeedOrder {
  readonly seed: number;
  readonly kind: SeedKind;
}

process.on("message", ({ seed, kind }: SeedOrder) => {
  void runSeed(seed, kind).then(({ outcome }) => process.send?.(outcome));
});
process.on("disconnect", () => process.exit(0));
