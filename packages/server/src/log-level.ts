// Applies `log.level` as it changes at run time.

import { effectiveSetting, type MetadataImage } from "@varve/metadata";
import { type ServerConfig, serverConfigTable } from "@varve/model";
import type { Logger } from "@varve/runtime";

const levels = serverConfigTable["log.level"].choices;

/** Returns a listener that applies `log.level` from each committed metadata image. */
export function followLogLevel(
  config: ServerConfig,
  logger: Logger,
  setLevel: ((level: ServerConfig["log.level"]) => void) | undefined,
): (image: MetadataImage) => void {
  let level = config["log.level"];
  return (image) => {
    const next = effectiveSetting(image, config, "log.level", config["node.id"]);
    if (next === level) return;
    // Written at the more verbose of the two levels, so that the log explains its own silence.
    const isQuieter = levels.indexOf(next) > levels.indexOf(level);
    if (!isQuieter) setLevel?.(next);
    logger.info("log level changed", { from: level, to: next });
    if (isQuieter) setLevel?.(next);
    level = next;
  };
}
