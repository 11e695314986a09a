import type { MetadataImage } from "@varve/metadata";
import {
  ClusterError,
  featureLevels,
  isManagedTopicKey,
  managedKeyProblem,
  parseTopicConfig,
  printValue,
  requireFeature,
  throttledReplicasProblem,
} from "@varve/model";
import { listedProblemsMax } from "../limits.ts";

/**
 * Validates and normalizes a topic's config overrides.
 * @returns keys and the text of each value as `printValue` prints it ("64MiB" becomes "67108864").
 * @throws {ClusterError} INVALID_CONFIG with every problem of `texts`, after those in `problems`.
 */
export function checkTopicConfig(
  { featureLevel }: Pick<MetadataImage, "featureLevel">,
  topicName: string,
  texts: ReadonlyMap<string, string>,
  problems: readonly string[] = [],
): readonly (readonly [key: string, value: string])[] {
  for (const key of texts.keys())
    if (key.startsWith("queue.start.")) requireFeature(key, featureLevels.safeDefaults, featureLevel);
  for (const key of ["key.index", "job.steps"])
    if (texts.has(key)) requireFeature(key, featureLevels.keyIndex, featureLevel);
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
