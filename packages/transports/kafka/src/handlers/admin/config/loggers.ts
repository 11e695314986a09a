// Maps `log.level` to Kafka's broker logger resource (KIP-412), which here has only the root logger.

import type { SettingDescription } from "@varve/api";
import { ClusterError, type ServerConfig } from "@varve/model";
import { type ConfigEntry, configSources, defaultEntry } from "./entries.ts";

export const rootLogger = "root";

const levels: ReadonlyMap<string, ServerConfig["log.level"]> = new Map([
  ["TRACE", "debug"],
  ["DEBUG", "debug"],
  ["INFO", "info"],
  ["WARN", "warn"],
  ["ERROR", "error"],
  ["FATAL", "error"],
]);

/**
 * Converts a Kafka logger level to Varve's `log.level`.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function levelOfLogger(text: string): ServerConfig["log.level"] {
  const level = levels.get(text.toUpperCase());
  if (level === undefined)
    throw new ClusterError("INVALID_CONFIG", `the log level must be one of ${[...levels.keys()].join(", ")}`);
  return level;
}

export function loggerEntries(settings: readonly SettingDescription[]): readonly ConfigEntry[] {
  return settings
    .filter(({ key }) => key === "log.level")
    .map(({ value, about }) => ({
      ...defaultEntry(rootLogger, { type: "text", default: value.toUpperCase(), restart: false, about }, undefined),
      configSource: configSources.brokerLogger,
    }));
}
