// Checks that a feature or a node is allowed at the cluster's feature level.

import { ClusterError } from "./errors.ts";
import { type FeatureLevelRange, supportedFeatureLevels } from "./feature-levels.ts";

/** What an operator must do about a node or a cluster below the lowest supported feature level. */
export const upgradeStep =
  "only 0.5.0 without a lower feature.level.max runs beside this release; upgrade every node to 0.5.0 first, or stop them all before you start this release";

/**
 * Checks that the cluster has reached the feature level that a feature needs.
 * @param feature as in "a throttled move".
 * @throws {ClusterError} UNSUPPORTED_VERSION while the cluster is below `level`.
 */
export function requireFeature(feature: string, level: number, clusterLevel: number): void {
  if (clusterLevel >= level) return;
  const problem = `${feature} needs feature level ${level}, but the cluster is at level ${clusterLevel}`;
  throw new ClusterError("UNSUPPORTED_VERSION", `${problem}: upgrade every node, and check feature.level.max`);
}

/**
 * Checks that a node supports the cluster's feature level.
 * @throws {ClusterError} UNSUPPORTED_VERSION when `node` (as in "broker 3") cannot run at `clusterLevel`.
 */
export function requireFeatureLevel(node: string, { min, max }: FeatureLevelRange, clusterLevel: number): void {
  if (min <= clusterLevel && clusterLevel <= max) return;
  const step = Math.min(max, clusterLevel) < supportedFeatureLevels.min ? upgradeStep : "upgrade it";
  const problem = `${max < clusterLevel ? `supports only level ${max}` : `needs level ${min}`}; ${step}`;
  throw new ClusterError(
    "UNSUPPORTED_VERSION",
    `the cluster is at feature level ${clusterLevel}, but ${node} ${problem}`,
  );
}
