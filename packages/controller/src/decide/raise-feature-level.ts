// Raises the feature level to the highest that every registered broker and quorum member supports.

import { formerDefaultRecords, type MetadataImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";
import { listedProblemsMax } from "../limits.ts";
import type { Decision } from "./decision.ts";

/** The feature levels that a node has just reported that it supports. */
export interface LevelReport {
  readonly levelMax: number;
  /**
   * The incarnation that sent the report. Absent for the controller's own node and for a node that predates
   * feature levels.
   */
  readonly incarnation?: string;
}

/**
 * Raises the feature level to the highest that every node supports.
 * @param reports lacks the nodes that did not respond.
 * @param quorumId a fresh UUID; only that of the first raise is kept.
 * @returns what holds the level back, for an operator; empty when the level is raised.
 */
export function raiseFeatureLevel(
  image: MetadataImage,
  members: readonly NodeId[],
  reports: ReadonlyMap<NodeId, LevelReport>,
  quorumId: string,
): Decision<string> {
  const nodes = [...new Set([...members, ...image.brokers.keys()])].sort((one, other) => one - other);
  const blockers = nodes.flatMap((nodeId) => blocker(image, nodeId, reports.get(nodeId)) ?? []);
  if (blockers.length > 0) {
    const rest = blockers.splice(listedProblemsMax).length;
    return { records: [], response: blockers.join("; ") + (rest > 0 ? `; and ${rest} more` : "") };
  }
  const level = Math.min(...nodes.map((nodeId) => reports.get(nodeId)!.levelMax));
  const kept = formerDefaultRecords(image.featureLevel, level);
  return { records: [{ kind: "feature-level", level, quorumId }, ...kept], response: "" };
}

function blocker(image: MetadataImage, nodeId: NodeId, report: LevelReport | undefined): string | undefined {
  if (report === undefined)
    return `node ${nodeId} is unreachable (start it, or remove it with \`varve cluster remove\`)`;
  const { levelMax, incarnation } = report;
  if (levelMax <= image.featureLevel)
    return `node ${nodeId} supports only level ${levelMax} (upgrade it, or unset its feature.level.max)`;
  const broker = image.brokers.get(nodeId);
  // The node may have been rolled back, and registered again, since it responded.
  const isStale = broker?.isFenced === false && incarnation !== undefined && broker.incarnation !== incarnation;
  return isStale ? `node ${nodeId} is restarting` : undefined;
}
