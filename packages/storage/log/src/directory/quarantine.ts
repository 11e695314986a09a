// Sets aside files that a broker cannot open. They may hold the only copy of a record, so nothing
// under `quarantine/` is ever deleted automatically.

import type { Disk } from "@varve/runtime";

export const quarantineDirectory = "quarantine";
const keptPrefix = "kept-";

/** Moves entries of the data directory to a new `quarantine/kept-<n>/`, skipping missing ones. Durable when it resolves. */
export async function quarantine(disk: Disk, names: readonly string[]): Promise<void> {
  const root = new Set(await disk.list(""));
  const present = names.filter((name) => root.has(name));
  if (present.length === 0) return;
  if (!root.has(quarantineDirectory)) await disk.makeDirectory(quarantineDirectory);
  const numbers = (await disk.list(quarantineDirectory))
    .filter((name) => name.startsWith(keptPrefix))
    .flatMap((name) => Number(name.slice(keptPrefix.length)) || []);
  const directory = `${quarantineDirectory}/${keptPrefix}${Math.max(0, ...numbers) + 1}`;
  await disk.makeDirectory(directory);
  for (const name of present) await disk.rename(name, `${directory}/${name}`);
  for (const path of [directory, quarantineDirectory, ""]) await disk.syncDirectory(path);
}
