// Locks the data directory, and checks its cluster id, node id and format in meta.properties.

import { ClusterError, type NodeId, uuidToText } from "@varve/model";
import { type Disk, DiskError, type DiskLock, type Entropy } from "@varve/runtime";
import { readTextFile, replaceTextFile } from "../io/text-file.ts";
import type { LogStoreIdentity } from "../log-store.ts";

export const identityFile = "meta.properties";
/** The newest format of the data directory. It is bumped when older releases must not open what a newer one wrote. */
export const directoryFormat = 2;
/** The format of a new data directory. It stays until a newer one is needed, so that an upgrade can be rolled back. */
const initialFormat = 1;

export type DataDirectoryProblem = "locked" | "other-cluster" | "other-node" | "other-format" | "damaged";

/** The data directory cannot be used. Nothing in it was changed. */
export class DataDirectoryError extends Error {
  override readonly name = "DataDirectoryError";
  readonly problem: DataDirectoryProblem;

  constructor(problem: DataDirectoryProblem, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.problem = problem;
  }
}

/**
 * Locks the data directory.
 * @throws {DataDirectoryError} locked, while another process uses the directory.
 */
export async function lockDirectory(disk: Disk): Promise<DiskLock> {
  try {
    return await disk.lock();
  } catch (error) {
    if (!(error instanceof DiskError) || error.kind !== "locked") throw error;
    throw new DataDirectoryError(
      "locked",
      "another process uses this data directory; stop it, or give this one a directory of its own",
      {
        cause: error,
      },
    );
  }
}

export interface StoredIdentity {
  readonly identity: LogStoreIdentity;
  /** Whether the data directory has the newest format (`directoryFormat`), so that no older release opens it. */
  readonly isFormatRaised: boolean;
}

/**
 * Reads and checks the ids in meta.properties.
 * @returns undefined for a new directory.
 * @throws {DataDirectoryError}
 */
export async function readIdentity(
  disk: Disk,
  expected: { readonly clusterId: string | undefined; readonly nodeId: NodeId },
): Promise<StoredIdentity | undefined> {
  const text = await readTextFile(disk, identityFile);
  if (text === undefined) {
    await requireNoPartitions(disk);
    return undefined;
  }
  const values = new Map(
    text
      .split("\n")
      .map((line): [string, string] => [line.slice(0, line.indexOf("=")), line.slice(line.indexOf("=") + 1)]),
  );
  const value = (key: string): string => {
    const found = values.get(key);
    if (found === undefined)
      throw new DataDirectoryError("damaged", `${identityFile} has no ${key}; restore the file from a backup`);
    return found;
  };
  const format = value("version");
  if (format !== String(initialFormat) && format !== String(directoryFormat)) {
    throw new DataDirectoryError(
      "other-format",
      `this data directory has format ${format}, but this release supports up to ${directoryFormat}; use the release that wrote it or a newer one`,
    );
  }
  const identity = {
    clusterId: value("cluster.id"),
    nodeId: Number(value("node.id")),
    directoryId: value("directory.id"),
  };
  if (expected.clusterId !== undefined && identity.clusterId !== expected.clusterId) {
    throw new DataDirectoryError(
      "other-cluster",
      `this data directory belongs to cluster ${identity.clusterId}, this node to ${expected.clusterId}; give it the directory of its own cluster`,
    );
  }
  if (identity.nodeId !== expected.nodeId) {
    throw new DataDirectoryError(
      "other-node",
      `this data directory belongs to node ${identity.nodeId}, this is node ${expected.nodeId}; correct the node id or the directory`,
    );
  }
  return { identity, isFormatRaised: format === String(directoryFormat) };
}

/**
 * Creates the ids of a new data directory.
 * @throws {ClusterError} INVALID_CONFIG if meta.properties cannot represent the cluster id.
 */
export function generateIdentity(
  entropy: Entropy,
  owner: { readonly clusterId: string | undefined; readonly nodeId: NodeId },
): LogStoreIdentity {
  const clusterId = owner.clusterId ?? uuidToText(entropy.bytes(16));
  if (/[\n=]/.test(clusterId))
    throw new ClusterError(
      "INVALID_CONFIG",
      `a cluster id must not contain a line break or "=": ${JSON.stringify(clusterId)}`,
    );
  return { clusterId, nodeId: owner.nodeId, directoryId: uuidToText(entropy.bytes(16)) };
}

/**
 * Writes meta.properties, durably. It is written last when a directory is initialized, and marks the directory as
 * in use.
 */
export async function writeIdentity(
  disk: Disk,
  { clusterId, nodeId, directoryId }: LogStoreIdentity,
  format: number = initialFormat,
): Promise<void> {
  const lines = [`version=${format}`, `cluster.id=${clusterId}`, `node.id=${nodeId}`, `directory.id=${directoryId}`];
  await replaceTextFile(disk, identityFile, `${lines.join("\n")}\n`);
}

/** Marks the data directory with the newest format, which older releases do not open. See `LogStore.raiseFormat`. */
export async function raiseFormat(disk: Disk, identity: LogStoreIdentity): Promise<void> {
  const isRaised = (await readTextFile(disk, identityFile))?.startsWith(`version=${directoryFormat}\n`);
  // An earlier attempt may have failed between its rename and its sync.
  if (isRaised) await disk.syncDirectory("");
  else await writeIdentity(disk, identity, directoryFormat);
}

/**
 * Throws if a data directory without meta.properties has partitions. The file was then lost, or the data is
 * another node's.
 */
async function requireNoPartitions(disk: Disk): Promise<void> {
  const data = (await disk.list("")).find((name) => partitionDirectoryPattern.test(name));
  if (data === undefined) return;
  throw new DataDirectoryError(
    "damaged",
    `${identityFile} is missing, but the directory holds data (${data}); restore the file, or give this node an empty directory`,
  );
}

/** Matches the name of a partition's directory: `<topic id>-<partition>`. */
export const partitionDirectoryPattern: RegExp = /^([A-Za-z0-9_-]{22})-(0|[1-9][0-9]{0,9})$/;
