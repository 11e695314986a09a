// Stores when the cluster was last backed up.

import type { BackupReport } from "@varve/api";
import type { Decision } from "./decision.ts";

/** Stores when the cluster was last backed up. */
export function recordBackup({ ageMs, isPartial }: BackupReport, nowMs: number): Decision<void> {
  const key = isPartial ? "partial" : "whole";
  const value = String(Math.floor(nowMs - ageMs));
  return { records: [{ kind: "setting", resourceType: "backup", resourceName: "", key, value }], response: undefined };
}
