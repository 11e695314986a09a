// A worker process: runs each seed that its parent sends and replies with the outcome.

import { runSeed, type SeedKind } from "./run-seed.ts";

export interface SeedRequest {
  readonly seed: number;
  readonly kind: SeedKind;
}

process.on("message", ({ seed, kind }: SeedRequest) => {
  void runSeed(seed, kind).then(({ outcome }) => process.send?.(outcome));
});
process.on("disconnect", () => process.exit(0));
