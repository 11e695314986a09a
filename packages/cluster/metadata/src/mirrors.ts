// Reads mirrors from an image, and the users, ACLs, quotas and settings that they copy.

import {
  aclKey,
  type MirrorConfig,
  type NodeId,
  parseMirrorConfig,
  quotaEntityKey,
  quotaEntityOf,
  type TopicId,
} from "@varve/model";
import type { MetadataImage, SettingTexts, TopicImage } from "./image.ts";
import type { AclRecord, MetadataRecord, QuotaRecord, SettingRecord, UserRecord } from "./record.ts";

export type CopiedRecord = AclRecord | QuotaRecord | SettingRecord | UserRecord;

const parsed = new WeakMap<SettingTexts, MirrorConfig>();

export function mirrorOf(image: MetadataImage, name: string): MirrorConfig | undefined {
  const texts = image.settings.mirror.get(name);
  if (texts !== undefined && !parsed.has(texts)) parsed.set(texts, parseMirrorConfig(name, texts, "stored"));
  return texts && parsed.get(texts);
}

export function mirrorsOf(image: MetadataImage): MirrorConfig[] {
  return Array.from(image.settings.mirror.keys(), (name) => mirrorOf(image, name)!);
}

export function mirroredTopics(image: MetadataImage, mirrorName: string): TopicImage[] {
  return [...image.topics.values()].filter(({ config }) => config["mirror.name"] === mirrorName);
}

/**
 * Whether this cluster deletes a topic that the mirror's source has deleted. Only a standby (a mirror of a whole
 * cluster) does. A topic that is not the mirror's copy dates from when this cluster was the source, and may hold
 * records that the present source never had, so it is deleted only with `discard`.
 */
export function followsDeletion(image: MetadataImage, mirror: MirrorConfig, topicId: TopicId): boolean {
  const owner = image.topics.get(topicId)?.config["mirror.name"];
  const isReplaceable = owner === mirror.name || (owner === "" && mirror.discard);
  return mirror.isStandby && isReplaceable;
}

/** The broker that supervises all mirrors: it follows their sources' metadata, and runs promotions. */
export function mirrorSupervisorOf({ brokers }: MetadataImage): NodeId | undefined {
  const live = [...brokers.values()].filter(({ isFenced }) => !isFenced);
  return (live.find(({ isDraining, demotion }) => !isDraining && !demotion) ?? live[0])?.id;
}

/**
 * The prefix of the metadata key with which a mirror remembers that a consumer group has run in this cluster. The
 * group id follows.
 */
export const movedGroupPrefix = "moved ";
/**
 * The prefix of the metadata key with which a mirror remembers that a topic was split off, to be promoted by
 * itself.
 */
export const splitTopicPrefix = "split ";

/**
 * Returns the metadata key under which a mirror remembers that it has copied this record, such as a user.
 * Undefined for a record that no mirror copies.
 */
export function copiedKeyOf(record: MetadataRecord): string | undefined {
  if (record.kind === "acl") return `acl ${aclKey(record.acl)}`;
  if (record.kind === "user") return `user ${record.user.name}`;
  if (record.kind === "quota") return `quota ${quotaEntityKey(record)}`;
  const isCopied = record.kind === "setting" && ["cluster", "group"].includes(record.resourceType);
  return isCopied ? `${record.resourceType} ${record.key} ${record.resourceName}` : undefined;
}

export function* copiedRecordsOf({ acls, users, quotas, settings }: MetadataImage): Generator<CopiedRecord> {
  for (const acl of acls.values()) yield { kind: "acl", acl };
  for (const user of users.values()) yield { kind: "user", user };
  for (const [key, values] of quotas) yield { kind: "quota", ...quotaEntityOf(key), values };
  for (const resourceType of ["cluster", "group"] as const) {
    for (const [resourceName, texts] of settings[resourceType])
      for (const [key, value] of texts) yield { kind: "setting", resourceType, resourceName, key, value };
  }
}
