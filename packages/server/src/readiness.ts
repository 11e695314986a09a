// The checks behind the readiness probe.

import type { LogStore } from "@varve/log";
import type { ReadinessCheck } from "./observed.ts";

/** The longest event loop stall with which the server still counts as ready. */
export const loopDelayMsMax = 1000;

export interface ReadinessOptions {
  readonly isServing: boolean;
  readonly logs: Pick<LogStore, "writeRejection" | "syncStall" | "descriptorShortage" | "logs">;
  /** The longest recent event loop stall. Undefined where it is not measured. */
  readonly loopDelayMs: number | undefined;
}

export function readinessChecks({ isServing, logs, loopDelayMs }: ReadinessOptions): readonly ReadinessCheck[] {
  const offline = [...logs.logs()].filter((log) => log.offline !== undefined);
  const slow = loopDelayMs !== undefined && loopDelayMs > loopDelayMsMax;
  return [
    { name: "listener", problem: isServing ? undefined : "not accepting requests" },
    { name: "disk space", problem: logs.writeRejection?.message },
    { name: "disk", problem: logs.syncStall?.message ?? logs.descriptorShortage },
    {
      name: "logs",
      problem:
        offline.length === 0
          ? undefined
          : `${offline.length} partitions are offline; the first: ${offline[0]!.offline!.message}`,
    },
    { name: "event loop", problem: slow ? `stalled for ${Math.round(loopDelayMs)} ms` : undefined },
  ];
}
