// Validates and normalizes a topic config, reporting all problems in one error.

import type { MetadataImage } from "@varve/metadata";
import {
  ClusterError,
  closedGate,
  gateError,
  isManagedTopicKey,
  managedKeyProblem,
  parseTopicConfig,
  printValue,
  throttledReplicasProblem,
} from "@varve/model";
import { listedProblemsMax } from "../limits.ts";

/**
 * Validates and normalizes a topic's config overrides.
 * @returns keys and the text of each value as `printValue` prints it ("64MiB" becomes "67108864").
 * @throws {ClusterError} INVALID_CONFIG with every problem of `texts`, after those in `problems`.
 */
export function checkTopicConfig(
  topicName: string,
  texts: ReadonlyMap<string, string>,
  problems: readonly string[] = [],
): readonly (readonly [key: string, value: string])[] {
  const parsed = parseTopicConfig(texts);
  const malformed = [...texts].flatMap(([key, text]) => throttledReplicasProblem(key, text) ?? []);
  malformed.push(...[...texts.keys()].filter(isManagedTopicKey).map(managedKeyProblem));
  const all = [...problems, ...("problems" in parsed ? parsed.problems : malformed)];
  if (all.length > 0) {
    const rest = all.length - listedProblemsMax;
    const listed = all.slice(0, listedProblemsMax).join("; ");
    throw new ClusterError("INVALID_CONFIG", `${topicName}: ${listed}${rest > 0 ? `; and ${rest} more` : ""}`);
  }
  return "values" in parsed ? Object.entries(parsed.values).map(([key, value]) => [key, printValue(value)]) : [];
}

/**
 * Checks that the cluster's feature level allows a topic's config.
 * @param blockers names the nodes that hold the feature level back.
 * @throws {ClusterError} UNSUPPORTED_VERSION when `texts` need a higher level than the cluster has.
 */
export function checkConfigGates(
  { featureLevel }: MetadataImage,
  topicName: string,
  texts: ReadonlyMap<string, string>,
  blockers?: string,
): void {
  const gate = closedGate(texts, featureLevel, topicName);
  if (gate !== undefined) throw gateError(topicName, gate, featureLevel, blockers || "not every node supports it yet");
}
