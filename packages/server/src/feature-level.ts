// This node's side of feature levels: the range it reports, and what it does when the level rises.

import type { LogStore } from "@varve/log";
import { emptyImage, type MetadataImage } from "@varve/metadata";
import { type FeatureLevelRange, type ServerConfig, supportedFeatureLevels, upgradeStep } from "@varve/model";
import type { Ports } from "@varve/runtime";

export function reportedFeatureLevels(config: ServerConfig): FeatureLevelRange {
  return { ...supportedFeatureLevels, max: Math.min(supportedFeatureLevels.max, config["feature.level.max"]) };
}

/** Says what a broker that has not registered yet waits for. */
export function registrationWait({ featureLevel, brokers }: MetadataImage): string {
  const { min } = supportedFeatureLevels;
  if (featureLevel >= min || brokers.size === 0) return "registration with the active controller";
  return `the cluster to rise from feature level ${featureLevel} to ${min}; ${upgradeStep}`;
}

/**
 * Returns a listener for committed metadata images. It exports the cluster's feature level as a metric, and locks
 * older versions out of the data directory.
 */
export function watchFeatureLevel(
  { logger, metrics }: Pick<Ports, "logger" | "metrics">,
  logs: Pick<LogStore, "raiseFormat">,
): (image: { readonly featureLevel: number }) => void {
  let level = emptyImage.featureLevel;
  metrics.gauge(
    { name: "varve_feature_level", help: "The cluster's feature level as this node knows it." },
    () => level,
  );
  return ({ featureLevel }) => {
    if (featureLevel <= level) return;
    level = featureLevel;
    logger.info("cluster feature level", { featureLevel });
    // Below the floor, the node's earlier release must still open the directory.
    if (featureLevel < supportedFeatureLevels.min) return;
    // Not fatal: the log store raises the format itself before it writes anything new.
    logs.raiseFormat().catch((error: Error) => logger.warn("could not raise the data directory format", { error }));
  };
}
