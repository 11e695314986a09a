// Delays startup while the disk is full. The log store checks free space for appends itself.

import { ballastBytes } from "@varve/log";
import { type Ports, sleep } from "@varve/runtime";

/**
 * The free disk space that a node needs to start. It is far below the threshold for appends, because only a
 * running node can delete data.
 */
const startFreeBytesMin = 1_048_576;
const pollIntervalMs = 1_000;

/**
 * Resolves once there is enough space to attempt a start, which may still run out.
 * @param diskFreeBytesMin the threshold for appends; startup never waits for more.
 * @throws {DiskError}; the signal's reason.
 */
export async function waitForDiskSpace(
  { disk, clock, logger }: Pick<Ports, "disk" | "clock" | "logger">,
  diskFreeBytesMin: number,
  signal: AbortSignal,
): Promise<void> {
  let freeBytesMin = Math.min(startFreeBytesMin, diskFreeBytesMin);
  let { freeBytes } = await disk.space();
  // Startup deletes the ballast before it writes anything.
  if (freeBytes < freeBytesMin) freeBytesMin -= await ballastBytes(disk);
  if (freeBytes >= freeBytesMin) return;
  logger.warn("the disk is full; waiting for free space before starting", { freeBytes, freeBytesMin });
  while (freeBytes < freeBytesMin) {
    await sleep(clock, pollIntervalMs, signal);
    ({ freeBytes } = await disk.space());
  }
  logger.info("disk space is available; resuming startup", { freeBytes });
}
