// Stores when the cluster was last backed up.

import type { BackupReport } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { featureLevels, requireFeature } from "@varve/model";
import type { Decision } from "./decision.ts";

/**
 * Stores when the cluster was last backed up.
 * @throws {ClusterError} UNSUPPORTED_VERSION
 */
export function recordBackup(image: MetadataImage, { ageMs, isPartial }: BackupReport, nowMs: number): Decision<void> {
  requireFeature("recording a backup", featureLevels.backupTimes, image.featureLevel);
  const key = isPartial ? "partial" : "whole";
  const value = String(Math.floor(nowMs - ageMs));
  return { records: [{ kind: "setting", resourceType: "backup", resourceName: "", key, value }], response: undefined };
}
