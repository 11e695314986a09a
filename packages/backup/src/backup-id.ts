// Chooses a new backup's id. The order of the ids decides which backup is the latest, and which ones expire, so it
// must not depend on the clocks of the machines that took them.

import { ignoring, isoTimeOf, roundedDuration, toHex } from "@varve/model";
import type { Manifest } from "./manifest.ts";
import type { Repository } from "./repository.ts";

export interface ChosenId {
  readonly id: string;
  /** Has a warning if an earlier backup of the cluster is dated after this one. */
  readonly clockWarnings: readonly string[];
}

/**
 * Builds an id from the backup's time and a random suffix. If an earlier backup of the same cluster has an id with
 * that time or a later one, the new id follows it by a millisecond.
 * @param earlierIds the sorted ids of the backups that were finished before this one's end offsets were chosen.
 */
export async function nextBackupId(
  repository: Repository,
  earlierIds: readonly string[],
  { installationId, timeMs }: Pick<Manifest, "installationId" | "timeMs">,
  signal: AbortSignal,
): Promise<ChosenId> {
  const suffix = toHex(repository.ports.entropy.bytes(2));
  const idAt = (atMs: number) => `${isoTimeOf(atMs).replace(/[-:.]/g, "")}-${suffix}`;
  for (const id of earlierIds.filter((one) => timeOfId(one) >= timeMs).reverse()) {
    const earlier = await repository.getManifest(id, signal).catch(ignoring("CORRUPT_MESSAGE"));
    if (earlier?.installationId !== installationId) continue;
    const aheadMs = earlier.timeMs - timeMs;
    const warning =
      `the earlier backup ${id} is dated ${roundedDuration(aheadMs)} after this one, so a clock is wrong; ` +
      "this backup still counts as the latest";
    return { id: idAt(timeOfId(id) + 1), clockWarnings: aheadMs > 0 ? [warning] : [] };
  }
  return { id: idAt(timeMs), clockWarnings: [] };
}

/** The Unix milliseconds in an id such as `20260301T020000000Z-5f3a`. */
function timeOfId(id: string): number {
  const field = (from: number, to: number) => Number(id.slice(from, to));
  return Date.UTC(field(0, 4), field(4, 6) - 1, field(6, 8), field(9, 11), field(11, 13), field(13, 15), field(15, 18));
}
