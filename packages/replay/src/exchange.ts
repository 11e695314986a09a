// Swaps two files with a hard link, since Node has no `renameat2`.

import { ignoreMissingFile } from "@varve/runtime";
import type { Directory } from "./context.ts";

/** The temporary name of the replaced file while two files are swapped. Nothing reads it. */
const spareName = "exchange.tmp";

/** Like `rename`, but may leave the replaced file under the name `from`, to be overwritten. */
export async function exchange(directory: Directory, from: string, to: string): Promise<void> {
  // The link fails if `to` is missing, or if the file system has no hard links.
  const isKept = await directory.hardLinks?.add(to, spareName).then(
    () => true,
    () => false,
  );
  await directory.rename(from, to);
  if (isKept) await directory.rename(spareName, from);
}

/** Removes the link that a crash during `exchange` leaves behind. */
export async function cleanUpExchange(directory: Directory): Promise<void> {
  await directory.hardLinks?.remove(spareName).catch(ignoreMissingFile);
}
