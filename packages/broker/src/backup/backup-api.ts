// Serves the calls of backups and restores, and reports the restores that are unfinished.

import type { BackupApi } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, featureLevels, type NodeId, requireFeature } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { rejectInternal } from "../coordinators/internal-topic.ts";
import type { LocalFinding } from "../health-sources.ts";
import { readBarrier } from "../metadata/read-barrier.ts";
import { exportMetadata } from "./export-metadata.ts";
import { describeExtents, readBatches } from "./read-log.ts";
import { restoreBatches } from "./restore-log.ts";
import { requireSpace } from "./restore-space.ts";

export function backupApi(context: BrokerContext): BackupApi {
  const { metadata, link } = context;
  const gated =
    <Args extends unknown[], Result>(call: (...args: Args) => Promise<Result>) =>
    async (...args: Args) => {
      requireFeature("a backup or restore", featureLevels.backups, metadata.image.featureLevel);
      return call(...args);
    };
  return {
    exportMetadata: gated(async (after, signal) => {
      await readBarrier(context, signal);
      return exportMetadata(metadata.image, after);
    }),
    describeExtents: gated((ids, signal) => describeExtents(context, ids, signal)),
    readBatches: gated((query) => readBatches(context, query)),
    holdCommits: gated((holdId, ids, signal) => context.commitHolds.holdCommits(holdId, ids, signal)),
    releaseCommits: gated((holdId, signal) => context.commitHolds.releaseCommits(holdId, signal)),
    restoreMetadata: gated(async (request, signal) => {
      for (const { name, config } of request.topics) {
        if (!request.keepsTopicIds) rejectInternal(metadata.image, name);
        const failure = context.tiering.configFailure(name, config);
        if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
      }
      if (request.replicaBytes !== undefined) await requireSpace(context, request.replicaBytes, signal);
      await link.restoreMetadata(request, signal);
    }),
    restoreBatches: gated((request, signal) => restoreBatches(context, request, signal)),
    async recordBackup(report, signal) {
      requireFeature("recording a backup", featureLevels.backupTimes, metadata.image.featureLevel);
      await link.recordBackup(report, signal);
    },
  };
}

/**
 * Yields a health warning while topics are being restored. Only the first live broker reports it,
 * so that it appears once.
 */
export function* restoreFindings({ brokers, topics }: MetadataImage, nodeId: NodeId): Iterable<LocalFinding> {
  if ([...brokers.values()].find(({ isFenced }) => !isFenced)?.id !== nodeId) return;
  const [first, ...others] = [...topics.values()].filter(({ config }) => config["restore.id"] !== "");
  if (first === undefined) return;
  const which =
    others.length === 0 ? `topic ${first.name} is` : `${others.length + 1} topics, ${first.name} among them, are`;
  yield {
    kind: "restore-unfinished",
    severity: "warning",
    what: `${which} being restored from a backup, and closed to clients`,
    next: "if `varve backup restore` has stopped, repeat it to continue",
    resources: [{ type: "topic", name: first.name }],
  };
}
