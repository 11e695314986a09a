// A start on a full disk waits here, before anything is opened. Room for appends is the log store's matter (log/src/space.ts).

import { type Ports, sleep } from "@varve/runtime";

/** Far below what appends want: only a node that is up can delete topics and old segments. */
const startFreeBytesMin = 1_048_576;
const lookIntervalMs = 1_000;

/**
 * Resolves when a start is worth trying; one that needs more than is free still fails.
 * @param diskFreeBytesMin what appends want to be free: a start never waits for more.
 * @throws {DiskError}; the signal's reason.
 */
export async function waitForRoom(
  { disk, clock, logger }: Pick<Ports, "disk" | "clock" | "logger">,
  diskFreeBytesMin: number,
  signal: AbortSignal,
): Promise<void> {
  const freeBytesMin = Math.min(startFreeBytesMin, diskFreeBytesMin);
  let { freeBytes } = await disk.space();
  if (freeBytes >= freeBytesMin) return;
  logger.warn("the disk is full: the start waits for room", { freeBytes, freeBytesMin });
  while (freeBytes < freeBytesMin) {
    await sleep(clock, lookIntervalMs, signal);
    ({ freeBytes } = await disk.space());
  }
  logger.info("the disk has room: the start goes on", { freeBytes });
}
