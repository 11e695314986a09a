// Persists the list of missing logs until the controller knows of them. Without it, a recreated
// empty log would look like one that never had records.

import { CorruptionError, type PartitionId } from "@varve/model";
import type { Disk, Logger } from "@varve/runtime";
import { logStartFile, recoveryPointFile } from "../directory/checkpoint.ts";
import { cleanMarkerFile } from "../directory/clean-marker.ts";
import { identityFile, partitionDirectoryPattern } from "../directory/identity.ts";
import { parseDirectoryName } from "../directory/partition-directory.ts";
import { quarantine } from "../directory/quarantine.ts";
import { unlinkIfExists } from "../io/files.ts";
import { readTextFile, replaceTextFile } from "../io/text-file.ts";
import { journalDirectory } from "../journal/ring-files.ts";

export const lostLogsFile = "lost-partitions";
/** The most logs that are reported as lost one by one. With more, the whole data directory counts as lost. */
export const lostLogsMax = 1_000;

/**
 * Reads the keys of the partitions whose logs went missing, from the `lost-partitions` file. Undefined if there is
 * no such file.
 */
export async function readLostLogs(disk: Disk): Promise<readonly string[] | undefined> {
  return (await readTextFile(disk, lostLogsFile))?.split("\n");
}

/**
 * Durably updates the file that lists the partitions whose logs went missing: adds the keys in `lost`, and removes
 * those in `present`.
 * @returns all logs to report to the controller.
 * @throws {CorruptionError} if there are more than `lostLogsMax`.
 */
export async function recordLostLogs(
  disk: Disk,
  lost: ReadonlySet<string>,
  present: ReadonlySet<string>,
): Promise<readonly PartitionId[]> {
  const recorded = await readLostLogs(disk);
  if (recorded === undefined && lost.size === 0) return [];
  const keys = [...new Set([...(recorded ?? []), ...lost])].filter(
    (key) => parseDirectoryName(key) !== undefined && !present.has(key),
  );
  if (keys.length > lostLogsMax)
    throw new CorruptionError(keys[0]!, 0, `this and ${keys.length - 1} other partitions are missing`);
  await replaceTextFile(disk, lostLogsFile, keys.join("\n"));
  return keys.map((key) => parseDirectoryName(key)!);
}

/**
 * Deletes the file that lists the partitions whose logs went missing. Call once the controller knows of them.
 * Durable once the data directory is synced.
 */
export async function clearLostLogs(disk: Disk): Promise<void> {
  await unlinkIfExists(disk, lostLogsFile);
}

/**
 * Moves every log, the journal and the checkpoints to `quarantine/`, because state that all logs share is corrupt.
 * The next open assigns a new directory id.
 */
export async function quarantineDataDirectory(disk: Disk, logger: Logger, error: CorruptionError): Promise<void> {
  logger.error(
    "the data directory is corrupt; quarantining its logs and replicating them from other brokers where possible",
    {
      error,
    },
  );
  const directories = (await disk.list("")).filter((name) => partitionDirectoryPattern.test(name));
  await quarantine(disk, [
    ...directories,
    journalDirectory,
    recoveryPointFile,
    logStartFile,
    cleanMarkerFile,
    lostLogsFile,
  ]);
  // Only after the move is synced: a directory with logs but no meta.properties fails startup.
  await unlinkIfExists(disk, identityFile);
  await disk.syncDirectory("");
}
