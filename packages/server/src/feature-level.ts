// This node's side of feature levels: the range it reports, and what it does when the level rises.

import type { LogStore } from "@varve/log";
import { type FeatureLevelRange, featureLevels, type ServerConfig, supportedFeatureLevels } from "@varve/model";
import type { Ports } from "@varve/runtime";

export function reportedFeatureLevels(config: ServerConfig): FeatureLevelRange {
  return { ...supportedFeatureLevels, max: Math.min(supportedFeatureLevels.max, config["feature.level.max"]) };
}

/**
 * Returns a listener for committed metadata images. It exports the cluster's feature level as a metric, and locks
 * older versions out of the data directory.
 */
export function watchFeatureLevel(
  { logger, metrics }: Pick<Ports, "logger" | "metrics">,
  logs: Pick<LogStore, "raiseFormat">,
): (image: { readonly featureLevel: number }) => void {
  let level: number = featureLevels.base;
  metrics.gauge(
    { name: "varve_feature_level", help: "The cluster's feature level as this node knows it." },
    () => level,
  );
  return ({ featureLevel }) => {
    if (featureLevel <= level) return;
    level = featureLevel;
    logger.info("cluster feature level", { featureLevel });
    // Not fatal: the log store raises the format itself before it writes anything new.
    logs
      .raiseFormat(featureLevel)
      .catch((error: Error) => logger.warn("could not raise the data directory format", { error }));
  };
}
