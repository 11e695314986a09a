// Lists the backups in a store, and finds the one that a command means.

import { ClusterError, topicMatcher } from "@varve/model";
import { bytesOf } from "./chunk.ts";
import { chunksOf, type Manifest } from "./manifest.ts";
import type { Repository } from "./repository.ts";
import { isInternalTopic } from "./topic-kinds.ts";

export type BackupSummary = { readonly id: string } & (
  | {
      readonly clusterId: string;
      /**
       * Tells installations apart: a reinstalled cluster may keep its cluster id, but gets a new
       * installation id.
       */
      readonly installationId: string;
      readonly timeMs: number;
      /** The number of topics in the backup, without the internal topics. */
      readonly topicCount: number;
      /**
       * The total size of the stored objects that hold the backup's records, including objects shared
       * with other backups.
       */
      readonly bytes: number;
      readonly partial: Manifest["partial"];
      readonly problem?: undefined;
    }
  /** A backup whose manifest cannot be read. */
  | { readonly problem: string }
);

export function summaryOf({
  id,
  clusterId,
  installationId,
  timeMs,
  topics,
  partial,
}: Manifest): Exclude<BackupSummary, { problem: string }> {
  const bytes = bytesOf(Array.from(chunksOf(topics), ({ chunk }) => chunk));
  return {
    id,
    clusterId,
    installationId,
    timeMs,
    topicCount: topics.filter((topic) => !isInternalTopic(topic)).length,
    bytes,
    partial,
  };
}

/** Lists the backups in the store, oldest first. */
export async function listBackups(repository: Repository, signal: AbortSignal): Promise<BackupSummary[]> {
  const summaries: BackupSummary[] = [];
  for (const id of await repository.backupIds(signal)) {
    try {
      summaries.push(summaryOf(await repository.getManifest(id, signal)));
    } catch (error) {
      if (!(error instanceof ClusterError && error.code === "CORRUPT_MESSAGE")) throw error;
      summaries.push({ id, problem: error.message });
    }
  }
  return summaries;
}

/**
 * Finds the latest readable backup of the same cluster installation with the same topic pattern, or
 * the latest whole backup if there is no pattern.
 */
export async function findPreviousBackup(
  repository: Repository,
  { clusterId, installationId, partial }: Pick<Manifest, "clusterId" | "installationId" | "partial">,
  signal: AbortSignal,
): Promise<Manifest | undefined> {
  for (const id of (await repository.backupIds(signal)).toReversed()) {
    try {
      const found = await repository.getManifest(id, signal);
      const isOwn = found.clusterId === clusterId && found.installationId === installationId;
      if (isOwn && found.partial?.pattern === partial?.pattern) return found;
    } catch (error) {
      if (!(error instanceof ClusterError && error.code === "CORRUPT_MESSAGE")) throw error;
    }
  }
  return undefined;
}

/**
 * Reads a backup's manifest.
 * @param id undefined selects the latest backup, but only if all are of one cluster: otherwise the
 * latest could be the empty first backup of a replacement cluster.
 * @throws {ClusterError} RESOURCE_NOT_FOUND; INVALID_REQUEST; CORRUPT_MESSAGE.
 */
export async function findBackup(
  repository: Repository,
  id: string | undefined,
  signal: AbortSignal,
): Promise<Manifest> {
  const { url } = repository.store;
  const ids = await repository.backupIds(signal);
  const chosen = id ?? ids.at(-1);
  if (chosen === undefined || !ids.includes(chosen))
    throw new ClusterError("RESOURCE_NOT_FOUND", `${url} has no backup${id === undefined ? "s" : ` ${id}`}`);
  if (id === undefined) {
    const readable = (await listBackups(repository, signal)).filter((backup) => backup.problem === undefined);
    const latest = new Map(readable.map((backup) => [backup.installationId, backup]));
    if (latest.size > 1) {
      const choices = Array.from(
        latest.values(),
        (one) => `${one.id} (cluster ${one.clusterId}, topics: ${one.topicCount})`,
      ).join(", ");
      throw new ClusterError(
        "INVALID_REQUEST",
        `${url} has backups of several clusters, so name one; the latest are ${choices}`,
      );
    }
  }
  return repository.getManifest(chosen, signal);
}

/**
 * Finds the backup to restore: `id`, or by default the latest. If the latest covers only some topics,
 * the default for restoring `topic` is the latest backup whose pattern matches it.
 * @throws {ClusterError} INVALID_REQUEST if neither `id` nor `topic` is given, the latest backup is
 * partial, and other backups have a different topic pattern.
 */
export async function findBackupToRestore(
  repository: Repository,
  id: string | undefined,
  topic: string | undefined,
  signal: AbortSignal,
): Promise<Manifest> {
  const found = await findBackup(repository, id, signal);
  const { partial } = found;
  if (id !== undefined || partial === undefined) return found;
  const readable = (await listBackups(repository, signal)).filter((backup) => backup.problem === undefined);
  if (topic !== undefined) {
    const holder = readable.findLast((backup) => topicMatcher(backup.partial?.pattern ?? "*")(topic));
    return holder === undefined ? found : repository.getManifest(holder.id, signal);
  }
  const others = readable.filter((backup) => backup.partial?.pattern !== partial.pattern);
  const other = others.findLast((backup) => backup.partial === undefined) ?? others.at(-1);
  if (other === undefined) return found;
  const alternative = other.partial === undefined ? "the latest whole one" : `the latest of ${other.partial.pattern}`;
  throw new ClusterError(
    "INVALID_REQUEST",
    `the latest backup, ${found.id}, has only the topics ${partial.pattern}, so name one; ${alternative} is ${other.id}`,
  );
}
