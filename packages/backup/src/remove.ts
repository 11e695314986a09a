// Deletes backups, and then the chunks that no other backup names.

import { ClusterError } from "@varve/model";
import { listBackups } from "./listing.ts";
import { Lock, lockLapseMs } from "./lock.ts";
import { chunksOf, type Manifest } from "./manifest.ts";
import { chunkKey, type Repository } from "./repository.ts";

export interface Removal {
  readonly freedBytes: number;
}

/**
 * Returns the ids of the backups to delete so that the newest `keep` remain, among those with the same
 * cluster installation and topic pattern as `latest`. If `latest` covers all topics, partial backups
 * that precede every kept backup are returned too.
 */
export async function expiredBackups(
  repository: Repository,
  latest: Manifest,
  keep: number,
  signal: AbortSignal,
): Promise<string[]> {
  const older = (await listBackups(repository, signal))
    .filter((backup) => backup.problem === undefined)
    .filter(({ installationId, id }) => installationId === latest.installationId && id < latest.id);
  const series = older.filter(({ partial }) => partial?.pattern === latest.partial?.pattern);
  const oldestKept = [...series, latest].at(-keep);
  if (oldestKept === undefined) return [];
  return (latest.partial === undefined ? older : series).map(({ id }) => id).filter((id) => id < oldestKept.id);
}

/**
 * Deletes the given backups, and every stored object of records that no remaining backup uses,
 * including those left by interrupted backups.
 * @throws {ClusterError} before it deletes anything, if a backup or restore is running, or a remaining
 *   backup's manifest is corrupt.
 */
export async function removeBackups(
  repository: Repository,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<Removal> {
  await using lock = await Lock.write(repository, "remove", signal);
  if (await lock.hasLiveLock("use", signal)) {
    const advice = `repeat this when it has ended, or ${lockLapseMs / 60_000} minutes after it was killed`;
    throw new ClusterError("INVALID_REQUEST", `a backup or restore is running in ${repository.store.url}; ${advice}`);
  }
  const needed = new Set<string>();
  const stored = await repository.backupIds(signal);
  for (const id of stored.filter((one) => !ids.includes(one))) {
    const { clusterId, topics } = await repository.getManifest(id, signal).catch(explainCorrupt(id));
    for (const placed of chunksOf(topics)) needed.add(chunkKey(clusterId, placed.id, placed.chunk));
  }
  for (const id of stored.filter((one) => ids.includes(one))) await repository.deleteManifest(id, signal);
  const unused = [];
  for await (const object of repository.listChunks(undefined, signal)) if (!needed.has(object.key)) unused.push(object);
  const lost = new ClusterError("REQUEST_TIMED_OUT", "the removal lost its lock; the next one deletes the rest");
  for (const { key } of unused) await lock.whileFresh((within) => repository.store.delete(key, within), lost, signal);
  return { freedBytes: unused.reduce((sum, { size }) => sum + size, 0) };
}

function explainCorrupt(id: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof ClusterError && error.code === "CORRUPT_MESSAGE")) throw error;
    throw new ClusterError(error.code, `${error.message}; the chunks that it needs are unknown, so remove ${id} too`);
  };
}
