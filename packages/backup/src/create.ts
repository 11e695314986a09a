// Takes a backup: copies most of every log, chooses consistent end offsets (the cut), copies the rest up to them,
// and writes the manifest. Retention and compaction go on meanwhile. If either removes some of that rest before it
// is copied, a new cut is taken.

import type { ExportedTopic } from "@varve/api";
import { ClusterError } from "@varve/model";
import { nextBackupId } from "./backup-id.ts";
import { type Cluster, ClusterView } from "./cluster-view.ts";
import { Copies } from "./copies.ts";
import { isBackedUp, takeCut } from "./cut.ts";
import { findPreviousBackup } from "./listing.ts";
import { Lock } from "./lock.ts";
import type { Manifest } from "./manifest.ts";
import type { Repository } from "./repository.ts";
import { Selection } from "./selection.ts";
import { isBeingRestored, isCompacted, isInternalTopic } from "./topic-kinds.ts";
import { Transfer, type TransferOptions } from "./transfer.ts";
import { missingChunks } from "./verify.ts";

export interface CreateOptions extends TransferOptions {
  /**
   * Selects the topics to back up, such as `orders,logs-*,!logs-debug`. The backup is then partial.
   * Default: all topics.
   */
  readonly topics?: string | undefined;
  /**
   * Whether to upload all records again, instead of reusing the objects that earlier backups have
   * stored.
   */
  readonly isFull?: boolean | undefined;
  /**
   * Whether to reuse the objects that earlier backups have stored without first downloading them to
   * verify their checksums.
   */
  readonly trustsStore?: boolean | undefined;
}

export interface CreatedBackup {
  readonly manifest: Manifest;
  readonly uploadedBytes: number;
  readonly warnings: readonly string[];
}

/**
 * Backs up the cluster into the repository. After a failure, the next call reuses what was already
 * uploaded.
 * @throws {ClusterError}; the signal's reason.
 */
export async function createBackup(
  cluster: Cluster,
  repository: Repository,
  options: CreateOptions,
): Promise<CreatedBackup> {
  const { signal, isFull = false } = options;
  const { clock } = repository.ports;
  const selection = new Selection(options.topics);
  const view = new ClusterView(cluster, repository.ports, options, selection);
  const { clusterId, installationId, topics } = await view.metadata();
  if (topics.some((topic) => isInternalTopic(topic) && isBeingRestored(topic)))
    throw new ClusterError("INVALID_REQUEST", "the cluster is being restored; finish that first");
  if (topics.some((topic) => isInternalTopic(topic) && topic.config.has("mirror.name")))
    throw new ClusterError(
      "INVALID_REQUEST",
      "the cluster is a standby, which cannot be backed up; back up its source",
    );
  const unmatched = selection.check(topics);
  await using lock = await Lock.write(repository, "use", signal);
  await lock.awaitRemovals(options);
  const transfer = new Transfer(clock, options, "copying");
  // The throttle spares the cluster, which these reads do not touch.
  const unthrottled = { ...options, bytesPerSecond: undefined };
  const checks = options.trustsStore ? undefined : new Transfer(clock, unthrottled, "verifying");
  const context = { view, repository, transfer, checks, clusterId, isFull, signal, uploadedBytes: 0 };
  const series = { clusterId, installationId, partial: selection.describe(topics) };
  const earlierIds = await repository.backupIds(signal);
  const copies = await Copies.load(context, await findPreviousBackup(repository, series, signal));
  const catchUp = async (isChosen: (topic: ExportedTopic) => boolean) =>
    copies.copy(await view.measure((await view.topics()).filter(isChosen)));
  let hasBulk = false;
  const attempt = async () => {
    if (!hasBulk) await catchUp(isBackedUp);
    hasBulk = true;
    // The less of these logs is left below the cut, the less likely compaction reaches it first.
    await catchUp((topic) => isBackedUp(topic) && isCompacted(topic));
    const cut = await takeCut(view);
    const timeMs = Math.floor(clock.wallMs());
    const compacted = await copies.copy(cut.topics);
    if (compacted === undefined) return { cut, timeMs };
    throw new ClusterError(
      "OFFSET_NOT_AVAILABLE",
      `topic ${compacted} was compacted before the backup had its last records`,
    );
  };
  // Bytes would be no measure of progress: retention may delete them as fast as they are copied.
  const { cut, timeMs } = await view.retryTransient(attempt, () => (hasBulk ? 0 : copies.completedCount));
  const latest = await view.metadata();
  if (latest.installationId !== installationId)
    throw new ClusterError("INCONSISTENT_CLUSTER_ID", "the cluster was replaced during its backup");
  const { featureLevel, nextProducerId, clusterSettings, records } = latest;
  const { id, clockWarnings } = await nextBackupId(repository, earlierIds, { installationId, timeMs }, signal);
  const manifest = {
    id,
    clusterId,
    installationId,
    featureLevel,
    timeMs,
    nextProducerId,
    clusterSettings,
    records,
    topics: copies.describe(cut.topics),
    partial: selection.describe(latest.topics),
  };
  await publish(repository, manifest, lock, options);
  const unrecorded = await record(view, manifest, signal);
  const leftOut = latest.topics
    .filter((topic) => selection.has(topic) && isBeingRestored(topic))
    .map(({ name }) => `topic ${name} is being restored, and was left out`);
  return {
    manifest,
    uploadedBytes: context.uploadedBytes,
    warnings: [
      ...unmatched,
      ...leftOut,
      ...cut.warnings,
      ...copies.warnings(cut.topics),
      ...clockWarnings,
      ...unrecorded,
    ],
  };
}

/**
 * Writes the manifest, and resolves only if the store then has all of the backup's chunks. The lock can lapse while
 * the store is unreachable or throttles, and a removal may then delete chunks that no manifest names yet.
 */
async function publish(repository: Repository, manifest: Manifest, lock: Lock, options: CreateOptions): Promise<void> {
  const { signal } = options;
  const findLoss = async () => {
    await lock.renew(signal);
    await lock.awaitRemovals(options);
    const [missing] = await missingChunks(repository, manifest, signal);
    return missing && new ClusterError("KAFKA_STORAGE_ERROR", `${missing}; repeat the backup`);
  };
  const earlyLoss = await findLoss();
  if (earlyLoss) throw earlyLoss;
  await repository.putManifest(manifest, signal);
  // Any removal that starts from now on sees the manifest, so one more check is enough.
  const lateLoss = lock.isFresh ? undefined : await findLoss();
  if (!lateLoss) return;
  await repository.deleteManifest(manifest.id, signal);
  throw lateLoss;
}

/**
 * Reports the finished backup to the cluster, for its metrics and health checks.
 * @returns a warning if that fails, since the backup itself is valid.
 */
async function record(view: ClusterView, manifest: Manifest, signal: AbortSignal): Promise<string[]> {
  const ageMs = Math.max(0, Math.floor(view.ports.clock.wallMs()) - manifest.timeMs);
  const report = { ageMs, isPartial: manifest.partial !== undefined };
  try {
    await view.onAnyBroker("recording the backup", (api, within) => api.recordBackup(report, within));
    return [];
  } catch (error) {
    if (!(error instanceof ClusterError) || signal.aborted) throw error;
    return [`the cluster's metrics and health may not know of this backup: ${error.message}`];
  }
}
