// Logs why a node is not up while it opens its logs. Startup waits for every log, so one stalled
// partition directory would otherwise look like a hung process.

import type { Ports, Timer } from "@varve/runtime";

const reportIntervalMs = 10_000;

/** Waits for the log store to open, and logs a warning at intervals until then. Settles as `opening` does. */
export async function reportSlowRecovery<Value>(
  { clock, logger }: Pick<Ports, "clock" | "logger">,
  opening: Promise<Value>,
): Promise<Value> {
  const startedMs = clock.monotonicMs();
  const report = () => {
    const milliseconds = Math.round(clock.monotonicMs() - startedMs);
    logger.warn("still opening the logs; there is much to recover, or I/O in the data directory is stalled", {
      milliseconds,
    });
    timer = clock.setTimer(reportIntervalMs, report);
  };
  let timer: Timer = clock.setTimer(reportIntervalMs, report);
  try {
    return await opening;
  } finally {
    timer.cancel();
  }
}
