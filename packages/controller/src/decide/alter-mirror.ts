// Defines a mirror, and applies what its brokers report of the source.

import { type CopiedChange, type MirrorChange, type Outcome, outcomeOf } from "@varve/api";
import {
  type CopiedRecord,
  copiedKeyOf,
  copiedRecordsOf,
  decodeForeignRecord,
  followsDeletion,
  type MetadataImage,
  type MetadataRecord,
  mirroredTopics,
  mirrorOf,
  mirrorsOf,
  movedGroupPrefix,
  type SettingRecord,
  settingsOf,
  stagedNote,
  staleNotePrefix,
  tornRangeNote,
  tornRangePrefix,
} from "@varve/metadata";
import {
  aclKey,
  aclProblem,
  allocatedProducerIdsMax,
  ClusterError,
  type MirrorConfig,
  mirrorsMax,
  parseMirrorConfig,
  producerIdMargin,
  type TopicId,
} from "@varve/model";
import { createAcl } from "./alter-acls.ts";
import { alterSettings } from "./alter-settings.ts";
import { copyGrowths } from "./copy-growths.ts";
import type { TopicDefaults } from "./create-topics.ts";
import type { Decision } from "./decision.ts";
import { applyAction, beginPromotion, finishPromotion } from "./mirror-lifecycle.ts";
import { Draft, followTopic } from "./mirrored-topics.ts";

const causeLengthMax = 1_000;
const topicIdLength = 22;

/**
 * Defines a mirror, or applies what its brokers report of the source.
 * @param freshIds one for each topic.
 * @throws {ClusterError} as `MirrorChanges.alterMirror`.
 */
export function alterMirror(
  image: MetadataImage,
  change: MirrorChange,
  freshIds: readonly TopicId[],
  defaults: TopicDefaults,
): Decision<readonly Outcome<void>[]> {
  const draft = new Draft(image);
  const isDefinition = change.config.size > 0;
  if (isDefinition) define(draft, change);
  const mirror = mirrorOf(draft.image, change.name);
  const isCurrent = isDefinition || (mirror?.id === change.mirrorId && mirror.revision === change.revision);
  const { grownTopics = [] } = change;
  const isInPhase =
    change.renewals.length + grownTopics.length > 0 || mirror?.promoting === (change.promotion === "finish");
  if (mirror === undefined || !isCurrent || !isInPhase)
    throw new ClusterError("RESOURCE_NOT_FOUND", `mirror ${change.name} has been changed or promoted`);
  if (change.sourceProducerId > 0) raiseProducerIds(draft, change.sourceProducerId);
  for (const topicId of change.deletions)
    if (followsDeletion(draft.image, mirror, topicId)) draft.add([{ kind: "remove-topic", topicId }]);
  copyRecords(draft, mirror, change.copied);
  if (change.topics.length > 0) forgetDeletedCopies(draft, mirror);
  const response = change.topics.map((spec, at) =>
    outcomeOf(() => draft.add(followTopic(draft.image, mirror, spec, { freshId: freshIds[at]!, defaults }))),
  );
  for (const outcome of isDefinition ? response : [])
    if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
  const isMirrored = (topicId: TopicId) => draft.image.topics.get(topicId)?.config["mirror.name"] === mirror.name;
  for (const { topicId, cause } of change.pauses)
    if (isMirrored(topicId)) draft.setTopicKeys(topicId, { "mirror.paused": cause.slice(0, causeLengthMax) });
  for (const { topicId, partition } of change.renewals)
    if (isMirrored(topicId)) draft.raiseEpochs(topicId, (number, current) => current + Number(number === partition));
  for (const grown of grownTopics.filter(({ topicId }) => isMirrored(topicId))) {
    draft.add(copyGrowths(draft.image, grown));
    draft.raiseEpochs(grown.topicId, (_, current) => current + 1);
  }
  for (const groupId of change.movedGroups)
    draft.setMirrorKeys("mirror-notes", mirror.name, [[movedGroupPrefix + groupId, ""]]);
  for (const { id, leaderEpoch, ...range } of change.tornRanges) {
    if (draft.image.topics.get(id.topicId)?.partitions.get(id.partition)?.leaderEpoch !== leaderEpoch)
      throw new ClusterError("FENCED_LEADER_EPOCH", "the copy has a new leader");
    draft.setMirrorKeys("mirror-notes", mirror.name, [tornRangeNote(id, range)]);
  }
  for (const key of change.notes) draft.setMirrorKeys("mirror-notes", mirror.name, [[key, ""]]);
  if (change.action !== undefined) applyAction(draft, mirror, change.action);
  if (change.promotion === "begin") beginPromotion(draft, mirror);
  if (change.promotion === "finish") finishPromotion(draft, mirror);
  return { records: change.validateOnly ? [] : draft.records, response };
}

function define(draft: Draft, { name, config, mirrorId, topics }: MirrorChange): void {
  const before = mirrorOf(draft.image, name);
  const texts = new Map([...config, ["id", before?.id ?? mirrorId], ["revision", String((before?.revision ?? 0) + 1)]]);
  const mirror = parseMirrorConfig(name, texts, "stored");
  const problem = definitionProblem(draft.image, mirror, before);
  if (problem !== undefined) throw new ClusterError("POLICY_VIOLATION", `mirror ${name}: ${problem}`);
  const dropped = [...settingsOf(draft.image, "mirror", name).keys()].filter((key) => !texts.has(key));
  draft.setMirrorKeys("mirror", name, [...texts, ...dropped.map((key) => [key, undefined] as const)]);
  // The source got a returning standby's users and ACLs from it, so those that it lacks were revoked.
  const isReturning =
    before === undefined && mirror.isStandby && topics.some(({ topicId }) => draft.image.topics.has(topicId));
  const shared = isReturning
    ? Array.from(copiedRecordsOf(draft.image), (record) => [copiedKeyOf(record)!, ""] as const)
    : [];
  draft.setMirrorKeys("mirror-notes", name, shared);
  for (const { topicId } of mirroredTopics(draft.image, name))
    draft.setTopicKeys(topicId, { "mirror.paused": undefined });
  // A returning cluster's changelogs can be ahead of the topics that it has truncated first.
  if (
    before === undefined &&
    !topics.some(({ topicId }) => draft.image.topics.has(topicId)) &&
    mirror.protocol === "varve"
  )
    draft.setMirrorKeys("mirror-notes", name, [[stagedNote, ""]]);
}

/**
 * Removes what a mirror has recorded in the metadata about topics that are now deleted. A new copy of a Varve
 * topic has the id of the deleted one, and must not inherit those entries.
 */
function forgetDeletedCopies(draft: Draft, { name }: MirrorConfig): void {
  for (const key of [...settingsOf(draft.image, "mirror-notes", name).keys()]) {
    const prefix = [staleNotePrefix, tornRangePrefix].find((start) => key.startsWith(start));
    if (prefix === undefined) continue;
    const topicId = key.slice(prefix.length, prefix.length + topicIdLength) as TopicId;
    if (!draft.image.topics.has(topicId)) draft.setMirrorKeys("mirror-notes", name, [[key, undefined]]);
  }
}

function definitionProblem(image: MetadataImage, mirror: MirrorConfig, before?: MirrorConfig): string | undefined {
  const sourceId = mirror["source.cluster.id"];
  if (sourceId === image.clusterId) return `the source is this cluster, or has its cluster.id ${sourceId}`;
  if (before?.promoting) return "it is being promoted";
  if (before !== undefined && (before["source.cluster.id"] !== sourceId || before.protocol !== mirror.protocol))
    return `it copies cluster ${before["source.cluster.id"]} at ${before.from}; choose another name`;
  if (before !== undefined && before.isStandby !== mirror.isStandby)
    return before.isStandby ? "a standby copies all topics" : "it cannot become a standby";
  const others = mirrorsOf(image).filter(({ name }) => name !== mirror.name);
  if (others.length >= mirrorsMax) return `the cluster has ${mirrorsMax} mirrors, which is the limit`;
  const other = others.find(({ isStandby }) => isStandby || mirror.isStandby);
  return other && `a standby has only one mirror, and this cluster has ${other.name}`;
}

/**
 * Moves this cluster's next producer id far above the source's. The source's producers keep their ids after a
 * promotion, and its logs hold those of earlier ones.
 */
function raiseProducerIds(draft: Draft, sourceProducerId: number): void {
  const wanted = sourceProducerId + producerIdMargin;
  if (draft.image.nextProducerId >= wanted) return;
  // Brokers drop their blocks of ids when the next one moves this far.
  const nextProducerId = wanted + producerIdMargin;
  if (nextProducerId >= allocatedProducerIdsMax)
    throw new ClusterError("INVALID_REQUEST", `${sourceProducerId} producer ids are more than a cluster has`);
  draft.add([{ kind: "producer-ids", nextProducerId }]);
}

function copyRecords(draft: Draft, { name }: MirrorConfig, changes: readonly CopiedChange[]): void {
  const settings: SettingRecord[] = [];
  for (const { record: bytes, isRemoval } of changes) {
    const record = decodeForeignRecord(bytes) as CopiedRecord;
    const key = copiedKeyOf(record);
    if (key === undefined) throw new ClusterError("INVALID_REQUEST", `a mirror copies no such ${record.kind} record`);
    if (record.kind === "setting") settings.push(isRemoval ? { ...record, value: undefined } : record);
    else draft.add(securityRecords(draft.image, record, isRemoval));
    draft.setMirrorKeys("mirror-notes", name, [[key, isRemoval ? undefined : ""]]);
  }
  // The settings of one resource are valid only together.
  for (const all of Map.groupBy(settings, (record) => `${record.resourceType} ${record.resourceName}`).values()) {
    const resource = { type: all[0]!.resourceType as "cluster" | "group", name: all[0]!.resourceName };
    const set = new Map(all.flatMap(({ key, value }) => (value === undefined ? [] : [[key, value]])));
    const unset = all.flatMap(({ key, value }) => (value === undefined ? key : []));
    draft.add(alterSettings(draft.image, { resource, set, unset, validateOnly: false }).records);
  }
}

function securityRecords(
  image: MetadataImage,
  record: Exclude<CopiedRecord, SettingRecord>,
  isRemoval: boolean,
): readonly MetadataRecord[] {
  if (record.kind === "quota") return [isRemoval ? { ...record, values: {} } : record];
  if (record.kind === "user") {
    const existing = image.users.get(record.user.name);
    const isReplaced = existing !== undefined && (isRemoval || existing.userId !== record.user.userId);
    const removal = { kind: "remove-user", name: record.user.name } as const;
    return [...(isReplaced ? [removal] : []), ...(isRemoval ? [] : [record])];
  }
  if (isRemoval) return image.acls.has(aclKey(record.acl)) ? [{ kind: "remove-acl", acl: record.acl }] : [];
  const created = createAcl(image, record.acl, aclProblem(record.acl));
  return created === undefined ? [] : [created];
}
