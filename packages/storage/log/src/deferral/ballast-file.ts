// The ballast file, which only occupies disk space. Startup deletes it, so that recovery can write the
// deferred creations and appends even if another program has filled the disk.

import { type Clock, type Disk, DiskError, type DiskFile, syncWriteBytesMax } from "@varve/runtime";
import { isTransient } from "../io/disk-errors.ts";
import { openOrCreate, unlinkIfExists } from "../io/files.ts";

export const ballastFile = ".varve_ballast";

/**
 * Creates or extends the ballast file. Its space stays allocated after a power loss.
 * @param fromBytes the length that is known to be allocated.
 * @throws {DiskError} after giving back any space that it took.
 */
export async function growBallast(
  { disk, clock }: { readonly disk: Disk; readonly clock: Clock },
  fromBytes: number,
  toBytes: number,
): Promise<void> {
  const file = await openOrCreate(disk, ballastFile);
  try {
    if (file.tryAllocate?.(fromBytes, toBytes - fromBytes) !== true) await writeZeros(clock, file, fromBytes, toBytes);
    await file.sync();
    if (fromBytes === 0) await disk.syncDirectory("");
  } catch (error) {
    if (isShortage(error)) await file.truncate(fromBytes);
    throw error;
  } finally {
    await file.close();
  }
}

/**
 * Whether an error from resizing the ballast file is a temporary shortage, so that a retry may succeed. Even a failed
 * fsync may be retried, since the file holds no data.
 */
export function isShortage(error: unknown): boolean {
  return isTransient(error) || (error instanceof DiskError && error.wantsRoom);
}

/**
 * Writes zeros to a byte range of a file, to allocate its disk space. It writes synchronously, because an
 * asynchronous write waits for a busy event loop after each small piece.
 */
async function writeZeros(clock: Clock, file: DiskFile, fromBytes: number, toBytes: number): Promise<void> {
  const zeros = new Uint8Array(Math.min(toBytes - fromBytes, syncWriteBytesMax));
  for (let at = fromBytes; at < toBytes; at += zeros.length) {
    file.writeSync(zeros.subarray(0, toBytes - at), at);
    await new Promise<void>((resolve) => clock.defer(resolve));
  }
}

/**
 * Returns the size of the ballast file that a crashed broker has left, or 0 if there is none. Opening the store frees
 * that space.
 */
export async function ballastBytes(disk: Disk): Promise<number> {
  try {
    const file = await disk.open(ballastFile, "read");
    const { size } = file;
    await file.close();
    return size;
  } catch (error) {
    if (error instanceof DiskError && error.kind === "not-found") return 0;
    throw error;
  }
}

export async function shrinkBallast(disk: Disk, toBytes: number): Promise<void> {
  const file = await openOrCreate(disk, ballastFile);
  await file.truncate(toBytes).finally(() => file.close());
}

/** Deletes the ballast file, if it exists. Its space can be used once this resolves. */
export async function removeBallast(disk: Disk): Promise<void> {
  // Some file systems reuse blocks only once their release is durable.
  if (await unlinkIfExists(disk, ballastFile)) await disk.syncDirectory("");
}
