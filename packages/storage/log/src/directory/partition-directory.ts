// Lists and removes the partition directories of a data directory.

import { type PartitionId, partitionKey, type TopicId } from "@varve/model";
import { type Clock, type Disk, DiskError } from "@varve/runtime";
import { ballastFile } from "../deferral/ballast-file.ts";
import { settledMarkerFile } from "../deferral/settled-marker.ts";
import { unlinkIfExists } from "../io/files.ts";
import { mapConcurrently } from "../io/map-concurrently.ts";
import { isCorruption, readWithRetries } from "../io/read-retries.ts";
import { partitionDirectoryPattern } from "./identity.ts";
import { partitionMetadataFile, readPartitionMetadata } from "./partition-metadata.ts";

/** A partition's directory that was found on disk and has its partition.metadata file. */
export interface FoundPartition {
  readonly id: PartitionId;
  /** The partition's key, which is also its directory's name. */
  readonly key: string;
  readonly incarnation: number;
}

export interface PartitionDirectories {
  readonly found: readonly FoundPartition[];
  /** Directories of logs that were never synced, or whose creation or deletion was interrupted. */
  readonly incomplete: readonly string[];
  /**
   * Whether the data directory has the marker that lets recovery skip the fsyncs of idle logs (see
   * `SettledMarker`).
   */
  readonly hasSettledMarker: boolean;
  /** Whether the data directory has the ballast file, which reserves disk space for deferred writes. */
  readonly hasBallast: boolean;
}

/** Parses a directory name of the form `<topic id>-<partition>`. Undefined for any other name. */
export function parseDirectoryName(name: string): PartitionId | undefined {
  const match = partitionDirectoryPattern.exec(name);
  return match === null ? undefined : { topicId: match[1] as TopicId, partition: Number(match[2]) };
}

/**
 * Lists the partition directories in the data directory.
 * @throws {CorruptionError} for a corrupt partition.metadata. On a broker with peers, that directory counts as
 * incomplete instead.
 */
export async function listPartitionDirectories(
  { clock, disk }: { readonly clock: Clock; readonly disk: Disk },
  hasPeers: boolean,
): Promise<PartitionDirectories> {
  const found: FoundPartition[] = [];
  const incomplete: string[] = [];
  const names = await disk.list("");
  const directories = names.flatMap((name) => {
    const id = parseDirectoryName(name);
    return id === undefined ? [] : [{ name, id }];
  });
  const incarnations = await mapConcurrently(disk, directories, ({ name, id }) =>
    readWithRetries(clock, () => readPartitionMetadata(disk, name, id)).catch((error: unknown) => {
      if (!hasPeers || !isCorruption(error)) throw error;
      return undefined;
    }),
  );
  for (const [at, { name, id }] of directories.entries()) {
    const incarnation = incarnations[at];
    if (incarnation === undefined) incomplete.push(name);
    else found.push({ id, key: partitionKey(id), incarnation });
  }
  return {
    found,
    incomplete,
    hasSettledMarker: names.includes(settledMarkerFile),
    hasBallast: names.includes(ballastFile),
  };
}

/** Deletes the directory and its files, if it exists. Durable once the data directory is synced. */
export async function removePartitionDirectory(disk: Disk, directory: string): Promise<void> {
  try {
    for (const name of await disk.list(directory)) await unlinkIfExists(disk, `${directory}/${name}`);
    await disk.syncDirectory(directory);
    await disk.removeDirectory(directory);
  } catch (error) {
    if (!(error instanceof DiskError) || error.kind !== "not-found") throw error;
  }
}

/** Removes partition.metadata, after which the directory can only be deleted or recreated. */
export async function markDirectoryIncomplete(disk: Disk, directory: string): Promise<void> {
  await unlinkIfExists(disk, `${directory}/${partitionMetadataFile}`);
}

/** Whether the directory has a non-empty segment, which an interrupted creation never leaves. */
export async function holdsRecords(disk: Disk, directory: string): Promise<boolean> {
  for (const name of await listIfExists(disk, directory)) {
    if (!name.endsWith(".log")) continue;
    const file = await disk.open(`${directory}/${name}`, "read");
    const { size } = file;
    await file.close();
    if (size > 0) return true;
  }
  return false;
}

async function listIfExists(disk: Disk, directory: string): Promise<readonly string[]> {
  try {
    return await disk.list(directory);
  } catch (error) {
    if (!(error instanceof DiskError) || error.kind !== "not-found") throw error;
    return [];
  }
}
