// A worker process: runs each seed that its parent sends and replies with the outcome.

import { runSeed, type SeedKind } from "./run-seed.ts";
import { startWatchdog } from "./watchdog.ts";

export interface SeedRequest {
  readonly seed: number;
  readonly kind: SeedKind;
}

/** A seed normally takes seconds, so these limits only catch hangs. */
const watch = startWatchdog({ cpuMsMax: 300_000, idleMsMax: 300_000 });

process.on("message", ({ seed, kind }: SeedRequest) => {
  void watch(() => runSeed(seed, kind)).then(({ outcome }) => process.send?.(outcome));
});
process.on("disconnect", () => process.exit(0));
