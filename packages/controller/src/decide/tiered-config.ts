// Rejects the topic settings that tiered storage cannot honour.

import type { MetadataImage } from "@varve/metadata";
import { ClusterError, internalTopicNames, parseTopicConfig, type TopicConfig } from "@varve/model";

type Texts = Iterable<readonly [string, string]>;

/**
 * Rejects the topic settings that tiered storage cannot honour.
 * @param before the valid overrides of an existing topic.
 * @param after those that a request would result in.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function checkTieredConfig(
  image: MetadataImage,
  topicName: string,
  before: Texts | undefined,
  after: Texts,
): void {
  const problem = problemOf(image, topicName, before && valuesOf(before), valuesOf(after));
  if (problem !== undefined) throw new ClusterError("INVALID_CONFIG", `${topicName}: ${problem}`);
}

function valuesOf(texts: Texts): Partial<TopicConfig> {
  const parsed = parseTopicConfig(new Map(texts));
  return "values" in parsed ? parsed.values : {};
}

function problemOf(
  { topicDefaults }: MetadataImage,
  topicName: string,
  before: Partial<TopicConfig> | undefined,
  after: Partial<TopicConfig>,
): string | undefined {
  const wasTiered = before?.["remote.storage.enable"] === true;
  if (!after["remote.storage.enable"]) {
    if (wasTiered)
      return "remote.storage.enable cannot be turned off, since records may exist only in remote storage; to keep new records on disk too, set local.retention.ms and local.retention.bytes to -1";
    return after["remote.storage.restore"] ? "remote.storage.restore needs remote.storage.enable=true" : undefined;
  }
  if (internalTopicNames.includes(topicName)) return "an internal topic cannot use tiered storage";
  if (after["cleanup.policy"]?.includes("compact"))
    return "a compacted topic cannot use tiered storage: remote.storage.enable=true excludes cleanup.policy=compact";
  // A tiered topic does not inherit the policy, so it would silently start to delete.
  const isNewlyImplicit =
    after["cleanup.policy"] === undefined && (!wasTiered || before["cleanup.policy"] !== undefined);
  const inherited = topicDefaults["cleanup.policy"].join();
  if (isNewlyImplicit && inherited !== "delete")
    return `a tiered topic cannot inherit log.cleanup.policy=${JSON.stringify(inherited)}; set its cleanup.policy, without compact`;
  if (after["remote.log.copy.disable"]) return "remote.log.copy.disable=true is not supported in a tiered topic";
  if (after["remote.storage.restore"] && before !== undefined && !before["remote.storage.restore"])
    return "remote.storage.restore can be set only when a topic is created";
  return undefined;
}
