// Exports, in pages, the metadata that a backup holds. Brokers and their own settings are not exported.

import { type ExportedTopic, exportTopicsCursor, type MetadataExport } from "@varve/api";
import {
  deletedTopicIds,
  encodeRecord,
  type MetadataImage,
  type MetadataRecord,
  settingsOf,
  type TopicImage,
} from "@varve/metadata";
import {
  countNodes,
  encodeUtf8,
  growthPointCount,
  printValue,
  quotaEntityOf,
  type TopicConfigKey,
  topicKeyOfDefault,
} from "@varve/model";
import { murmur2 } from "@varve/record";

/** The target size of one page of exported metadata, which also bounds the time to encode it. */
const pageBytes = 262_144;
/**
 * The topic settings whose defaults come from the cluster. Their values are exported too, since the
 * target of a restore or mirror may have other defaults.
 */
const inheritedKeys: readonly TopicConfigKey[] = Object.values(topicKeyOfDefault);
/** The estimated size of one inherited topic setting with its value. */
const inheritedKeyBytes = 40;

export function exportMetadata(image: MetadataImage, after: string): MetadataExport {
  const records: Uint8Array[] = [];
  const topics: ExportedTopic[] = [];
  let bytes = 0;
  let next = "";
  for (const [cursor, item] of itemsOf(image)) {
    if (cursor <= after) continue;
    if ("kind" in item) records.push(encodeRecord(item));
    else topics.push(exportTopic(item));
    bytes += "kind" in item ? records.at(-1)!.length : sizeOf(item);
    if (bytes < pageBytes) continue;
    next = cursor;
    break;
  }
  const clusterSettings = Array.from(settingsOf(image, "cluster"), ([key, value]) =>
    encodeRecord({ kind: "setting", resourceType: "cluster", resourceName: "", key, value }),
  );
  const { clusterId = "", featureLevel, nextProducerId } = image;
  // The quorum id is a secret.
  const installationId = (murmur2(encodeUtf8(image.quorumId ?? "")) >>> 0).toString(16);
  const nodeCount = countNodes(image.brokers.keys());
  return {
    clusterId,
    installationId,
    featureLevel,
    nodeCount,
    nextProducerId,
    clusterSettings,
    records,
    topics,
    deletedTopicIds: next === "" ? deletedTopicIds(image) : [],
    next,
  };
}

/**
 * Yields the ACLs, group settings, quotas, users and topics to export, in ascending order of their
 * page cursors.
 */
function* itemsOf(image: MetadataImage): Generator<readonly [cursor: string, item: MetadataRecord | TopicImage]> {
  for (const [key, acl] of image.acls) yield [`a${key}`, { kind: "acl", acl }];
  for (const [resourceName, texts] of image.settings.group) {
    for (const [key, value] of texts)
      yield [`g${resourceName}\0${key}`, { kind: "setting", resourceType: "group", resourceName, key, value }];
  }
  for (const [key, values] of image.quotas) yield [`q${key}`, { kind: "quota", ...quotaEntityOf(key), values }];
  for (const [name, user] of image.users) yield [`s${name}`, { kind: "user", user }];
  for (const [name, topicId] of image.topicIds) yield [exportTopicsCursor + name, image.topics.get(topicId)!];
}

function exportTopic({ topicId, name, config, configTexts, partitions, growths }: TopicImage): ExportedTopic {
  const { replicas, targetReplicas } = partitions.get(0)!;
  const inherited = inheritedKeys.filter((key) => !configTexts.has(key));
  return {
    topicId,
    name,
    stagedSince: configTexts.get("mirror.staged.since"),
    config: new Map([...configTexts].filter(([key]) => key !== "mirror.staged.since")),
    inherited: new Map(inherited.map((key) => [key, printValue(config[key])])),
    replicationFactor: targetReplicas.length || replicas.length,
    leaders: Array.from(partitions.values(), ({ leader }) => leader ?? -1),
    growths,
  };
}

function sizeOf({ name, configTexts, partitions, growths }: TopicImage): number {
  let bytes =
    inheritedKeys.length * inheritedKeyBytes + name.length + 2 * partitions.size + 8 * growthPointCount(growths);
  for (const [key, text] of configTexts) bytes += key.length + text.length;
  return bytes;
}
