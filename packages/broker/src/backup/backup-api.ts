// Serves the calls of backups and restores, and reports the restores that are unfinished.

import type { BackupApi } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";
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
  return {
    async exportMetadata(after, signal) {
      await readBarrier(context, signal);
      return exportMetadata(metadata.image, after);
    },
    describeExtents: async (ids, signal) => describeExtents(context, ids, signal),
    readBatches: async (query) => readBatches(context, query),
    holdCommits: async (holdId, ids, signal) => context.commitHolds.holdCommits(holdId, ids, signal),
    releaseCommits: async (holdId, signal) => context.commitHolds.releaseCommits(holdId, signal),
    async restoreMetadata(request, signal) {
      for (const { name, config } of request.topics) {
        if (!request.keepsTopicIds) rejectInternal(metadata.image, name);
        const failure = context.tiering.configFailure(name, config);
        if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
      }
      if (request.replicaBytes !== undefined) await requireSpace(context, request.replicaBytes, signal);
      await link.restoreMetadata(request, signal);
    },
    restoreBatches: async (request, signal) => restoreBatches(context, request, signal),
    recordBackup: (report, signal) => link.recordBackup(report, signal),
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
