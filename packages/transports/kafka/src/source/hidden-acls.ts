// Recognizes the releases of Varve that have ACLs with a key prefix, and never list them on their Kafka listener.

import { DescribeConfigs, ShareFetch } from "../schemas/index.ts";
import type { SourceBrokers } from "./brokers.ts";
import { readMetadata, topicResourceType } from "./topics.ts";

/**
 * The key of an API that tells Kafka from Varve: Kafka advertises it whether or not it is enabled, and Varve lacks
 * it.
 */
const createDelegationTokenKey = 38;
/**
 * A topic setting whose presence shows that the source is a Varve cluster at a feature level with ACLs on key
 * prefixes.
 */
const varveKey = "retention.strict";
const probedTopicsMax = 20;

/**
 * Whether a mirror's source cluster, which has ignored `includeKeyPrefixes`, may have ACLs with key prefixes that
 * it does not list. True in doubt.
 * @throws {ClusterError}
 */
export async function mayHideKeyPrefixes(brokers: SourceBrokers, signal: AbortSignal): Promise<boolean> {
  if (brokers.apiKeys.has(createDelegationTokenKey) || !brokers.apiKeys.has(ShareFetch.key)) return false;
  const { topics } = await readMetadata(brokers, null, signal);
  const resources = topics
    .slice(0, probedTopicsMax)
    .map(({ name }) => ({ resourceType: topicResourceType, resourceName: name ?? "", configurationKeys: null }));
  const { results } = await brokers.callAny(DescribeConfigs, { resources }, signal);
  return results.find(({ errorCode }) => errorCode === 0)?.configs.some(({ name }) => name === varveKey) ?? true;
}
