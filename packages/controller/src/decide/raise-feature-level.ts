// Raises the feature level to the highest that every registered broker and quorum member supports.

import type { MetadataImage } from "@varve/metadata";
import { type NodeId, supportedFeatureLevels, upgradeStep } from "@varve/model";
import { listedProblemsMax } from "../limits.ts";
import type { Decision } from "./decision.ts";

const floor = supportedFeatureLevels.min;

/** The feature levels that a node has just reported that it supports. */
export interface LevelReport {
  readonly levelMax: number;
  /**
   * The incarnation that sent the report. Absent for the controller's own node.
   */
  readonly incarnation?: string;
}

/**
 * Raises the feature level to the highest that every node supports.
 * @param reports lacks the nodes that did not respond.
 * @param absent the nodes that are not waited for below the lowest level at which brokers serve. They keep the cluster
 * from rising further.
 * @param quorumId a fresh UUID; only that of the first raise is kept.
 * @returns what holds the level back, for an operator; empty when the level is raised.
 */
export function raiseFeatureLevel(
  image: MetadataImage,
  members: readonly NodeId[],
  reports: ReadonlyMap<NodeId, LevelReport>,
  absent: ReadonlySet<NodeId>,
  quorumId: string,
): Decision<string> {
  const nodes = [...new Set([...members, ...image.brokers.keys()])].sort((one, other) => one - other);
  const reportOf = (nodeId: NodeId) =>
    reports.get(nodeId) ?? (absent.has(nodeId) && isBelowFloor(image) ? { levelMax: floor } : undefined);
  const blockers = nodes.flatMap((nodeId) => blocker(image, nodeId, reportOf(nodeId)) ?? []);
  if (blockers.length > 0) {
    const rest = blockers.splice(listedProblemsMax).length;
    return { records: [], response: blockers.join("; ") + (rest > 0 ? `; and ${rest} more` : "") };
  }
  const level = Math.min(...nodes.map((nodeId) => reportOf(nodeId)!.levelMax));
  return { records: [{ kind: "feature-level", level, quorumId }], response: "" };
}

/** Whether the cluster is new, or has the data of a release that this one cannot serve beside. */
export function isBelowFloor({ featureLevel }: MetadataImage): boolean {
  return featureLevel < floor;
}

function blocker(image: MetadataImage, nodeId: NodeId, report: LevelReport | undefined): string | undefined {
  if (report === undefined)
    return `node ${nodeId} is unreachable (start it, or remove it with \`varve cluster remove\`)`;
  const { levelMax, incarnation } = report;
  if (levelMax < floor) return `node ${nodeId} supports only level ${levelMax} (${upgradeStep})`;
  if (levelMax <= image.featureLevel)
    return `node ${nodeId} supports only level ${levelMax} (upgrade it, or unset its feature.level.max)`;
  // Below the floor no broker registers or is fenced, so a killed broker's registration would block the raise for good.
  if (isBelowFloor(image)) return undefined;
  const broker = image.brokers.get(nodeId);
  // The node may have been rolled back, and registered again, since it responded.
  const isStale = broker?.isFenced === false && incarnation !== undefined && broker.incarnation !== incarnation;
  return isStale ? `node ${nodeId} is restarting` : undefined;
}
