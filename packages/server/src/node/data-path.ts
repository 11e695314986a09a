// Applies `data.path`, and reports the choice in the log and as a metric.

import type { ServerConfig } from "@varve/model";
import type { Logger, Metrics } from "@varve/runtime";
import { DataPath } from "@varve/runtime/node";
import { ConfigError } from "../config/config-error.ts";

/**
 * Chooses between the native and the portable implementation of I/O, by the setting `data.path`.
 * @throws {ConfigError} if the native path is required and unavailable.
 */
export function chooseDataPath(choice: ServerConfig["data.path"], logger: Logger, metrics: Metrics): DataPath {
  let dataPath: DataPath;
  try {
    dataPath = new DataPath(choice, logger);
  } catch (cause) {
    throw new ConfigError(`data.path is native, but ${(cause as Error).message}; set it to auto or portable`, {
      cause,
    });
  }
  logger.info(`using the ${dataPath.name} data path`, { reason: dataPath.portableReason });
  metrics.gauge(
    { name: "varve_data_path", help: "1 for the data path in use: native or portable.", labels: ["path"] },
    () => ["native", "portable"].map((path) => ({ labels: { path }, value: path === dataPath.name ? 1 : 0 })),
  );
  return dataPath;
}
