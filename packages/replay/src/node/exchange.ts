// Swaps two files with a hard link, since Node has no `renameat2`.

import { link } from "node:fs/promises";
import { join } from "node:path";
import { type Disk, DiskError } from "@varve/runtime";

/** The replaced file's name during a swap. Nothing reads it. */
const spareName = "exchange.tmp";

/** Implements `Directory.exchange` for the directory at `path`. */
export async function exchange(disk: Disk, path: string, from: string, to: string): Promise<void> {
  // The link fails if `to` is missing, or if the file system has no hard links.
  const isKept = await link(join(path, to), join(path, spareName)).then(
    () => true,
    () => false,
  );
  await disk.rename(from, to);
  if (isKept) return disk.rename(spareName, from);
  // It also fails if a crash has left the spare name behind.
  await disk.unlink(spareName).catch((error: unknown) => {
    if (!(error instanceof DiskError && error.kind === "not-found")) throw error;
  });
}
