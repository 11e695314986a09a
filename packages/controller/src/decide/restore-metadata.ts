// Adds a backup's topics, settings, users, ACLs and quotas. Its topics stay closed to clients until they are finished.

import type { MetadataRestore, RestoredTopicSpec } from "@varve/api";
import {
  decodeForeignRecord,
  type MetadataImage,
  type MetadataRecord,
  recordProblem,
  replayAll,
  type SettingRecord,
  settingsOf,
  topicByName,
} from "@varve/metadata";
import {
  aclKey,
  allocatedProducerIdsMax,
  ClusterError,
  catalogTopicName,
  formatRestoreOrigins,
  holdsKafkaTransactions,
  isHistoryKey,
  kafkaCopyTopicId,
  parseRestoreOrigins,
  parseTopicConfig,
  printValue,
  quotaEntityKey,
  type TopicConfigKey,
  type TopicId,
} from "@varve/model";
import { alterSettings } from "./alter-settings.ts";
import { copyGrowths } from "./copy-growths.ts";
import { createTopics } from "./create-topics.ts";
import type { Decision } from "./decision.ts";
import { successorEpoch } from "./successor-epoch.ts";

const originsKey = "restore.origins";
const restoreKey = "restore.id";
const promotedKey = "mirror.promoted.epoch";
/**
 * The highest leader epoch at which a restored partition may start. It leaves half of the epochs to later
 * elections.
 */
const firstEpochMax = 2 ** 30;

/**
 * Adds a backup's topics, settings, users, ACLs and quotas.
 * @param freshIds one for each topic.
 * @throws {ClusterError} as `MetadataRestores.restoreMetadata`.
 */
export function restoreMetadata(
  before: MetadataImage,
  request: MetadataRestore,
  freshIds: readonly TopicId[],
): Decision<void> {
  const records: MetadataRecord[] = [];
  let image = before;
  const add = (added: readonly MetadataRecord[]) => {
    for (const record of added) {
      const problem = recordProblem(record);
      if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", `a ${record.kind} record: ${problem}`);
      records.push(record);
    }
    image = replayAll(image, added);
  };
  add(beginning(image, request));
  const given = request.records.map(decodeForeignRecord);
  const settings = given.filter((record) => record.kind === "setting");
  for (const ofOne of Map.groupBy(settings, (record) => `${record.resourceType} ${record.resourceName}`).values())
    add(missingSettings(image, ofOne));
  for (const record of given) if (record.kind !== "setting") add(securityRecords(image, record));
  add(newTopics(image, request, freshIds));
  for (const grown of request.grownTopics ?? []) {
    const config = image.topics.get(grown.topicId)?.config;
    if (config?.[restoreKey] || config?.["remote.storage.restore"]) add(copyGrowths(image, grown));
  }
  for (const topicId of request.finishedTopicIds) {
    if (image.topics.get(topicId)?.configTexts.has(restoreKey))
      add([{ kind: "topic-config", topicId, key: restoreKey, value: undefined }]);
  }
  return { records: request.validateOnly ? [] : records, response: undefined };
}

function beginning(image: MetadataImage, { nextProducerId, topics: [first] }: MetadataRestore): MetadataRecord[] {
  const isRepeat =
    first === undefined ? image.topics.size === 0 && image.nextProducerId === nextProducerId : isBegun(image, first);
  if (nextProducerId === 0 || isRepeat) return [];
  if (nextProducerId >= allocatedProducerIdsMax)
    throw new ClusterError("INVALID_REQUEST", `${nextProducerId} producer ids are more than a cluster has`);
  const [name] = image.topicIds.keys();
  if (name === undefined && image.nextProducerId === 0) return [{ kind: "producer-ids", nextProducerId }];
  // The backup's batches have the same producer ids, so a producer's new batch could be taken for a retry.
  const problem = name === undefined ? "producers have used it" : `it has the topic ${name}`;
  const advice = "start it with empty data directories, and keep clients away until the restore has begun";
  throw new ClusterError("POLICY_VIOLATION", `the cluster is not empty: ${problem}; ${advice}`);
}

function isBegun(image: MetadataImage, { name, restoreId }: RestoredTopicSpec): boolean {
  return topicByName(image, name)?.config[restoreKey] === restoreId;
}

/**
 * Returns the records that restore those of a backup's settings that the cluster lacks.
 * @param settings all of one resource.
 */
function missingSettings(image: MetadataImage, settings: readonly SettingRecord[]): readonly MetadataRecord[] {
  const { resourceType: type, resourceName: name } = settings[0]!;
  if (type !== "cluster" && type !== "group") throw notInBackups(`the settings of a ${type}`);
  const missing = settings.filter(({ key }) => !settingsOf(image, type, name).has(key));
  const set = new Map(missing.map(({ key, value = "" }) => [key, value]));
  return alterSettings(image, { resource: { type, name }, set, unset: [], validateOnly: false }).records;
}

function securityRecords({ users, acls, quotas }: MetadataImage, record: MetadataRecord): MetadataRecord[] {
  if (record.kind === "acl") return acls.has(aclKey(record.acl)) ? [] : [record];
  if (record.kind === "quota") return quotas.has(quotaEntityKey(record)) ? [] : [record];
  if (record.kind !== "user") throw notInBackups(`a ${record.kind} record`);
  const { name, userId } = record.user;
  const existing = users.get(name);
  if (existing === undefined || existing.userId === userId) return existing === undefined ? [record] : [];
  // Schedules and subscriptions name their owner by its id. The password stays the one that the operator knows.
  return [
    { kind: "remove-user", name },
    { kind: "user", user: { ...record.user, credentials: existing.credentials } },
  ];
}

function newTopics(image: MetadataImage, request: MetadataRestore, freshIds: readonly TopicId[]): MetadataRecord[] {
  if (request.topics.some(({ restoreId }) => restoreId === ""))
    throw new ClusterError("INVALID_REQUEST", "a topic has no restore id");
  if (request.topics.some(({ leaderEpochs }) => leaderEpochs.some((epoch) => epoch > firstEpochMax)))
    throw new ClusterError("INVALID_REQUEST", `a partition starts above leader epoch ${firstEpochMax}`);
  const specs = request.topics
    .filter((spec) => !isBegun(image, spec))
    .map((spec) => withOrigins(raiseEpochs(image, spec), request.keepsTopicIds));
  const topicIds = specs.map(({ topicId }, at) => {
    if (request.keepsTopicIds) return topicId;
    return holdsKafkaTransactions(topicId) ? kafkaCopyTopicId(freshIds[at]!) : freshIds[at]!;
  });
  const byId = new Map(topicIds.map((topicId, at) => [topicId, specs[at]!]));
  const taken = topicIds.find((topicId) => image.topics.has(topicId) || image.removedTopics.has(topicId));
  if (taken !== undefined || byId.size < specs.length)
    throw new ClusterError(
      "TOPIC_ALREADY_EXISTS",
      `the id of topic ${byId.get(taken!)?.name ?? "in the request"} is in use`,
    );
  const topics = specs.map((spec) => ({
    name: spec.name,
    partitionCount: spec.leaderEpochs.length,
    replicationFactor: spec.replicationFactor,
    config: configOf(image, spec),
  }));
  const defaults = { partitionCount: 1, replicationFactor: 1 };
  const { records, response } = createTopics(image, { topics, topicIds, defaults, validateOnly: false });
  for (const outcome of response)
    if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
  return records.flatMap((record): MetadataRecord[] => {
    if (record.kind === "partition")
      return [{ ...record, leaderEpoch: byId.get(record.topicId)!.leaderEpochs[record.partition]! }];
    if (record.kind !== "topic") return [record];
    const { topicId } = record;
    const { restoreId, config } = byId.get(topicId)!;
    const managed = [[restoreKey, restoreId], ...[...config].filter(([key]) => isHistoryKey(key))] as const;
    return [record, ...managed.map(([key, value]) => ({ kind: "topic-config", topicId, key, value }) as const)];
  });
}

/**
 * Raises the leader epochs at which a restored topic starts above those of its source's last writes, which the
 * backup lacks. A reader can then tell those writes from new records. The internal catalog topic is also marked as
 * promoted, which makes the schema registry skip the ids that the source may have assigned since.
 */
function raiseEpochs(image: MetadataImage, spec: RestoredTopicSpec): RestoredTopicSpec {
  const highest = spec.leaderEpochs.reduce((most, one) => Math.max(most, one), 0);
  const epoch = successorEpoch(image, spec.name, highest);
  const config = spec.name === catalogTopicName ? new Map(spec.config).set(promotedKey, String(epoch)) : spec.config;
  return { ...spec, config, leaderEpochs: spec.leaderEpochs.map(() => epoch) };
}

/**
 * Records a restored topic's old id, if it gets a new one. A stream pipeline recognizes the records that it has
 * counted by the old id.
 */
function withOrigins(spec: RestoredTopicSpec, keepsId: boolean): RestoredTopicSpec {
  const config = new Map(spec.config);
  const origins = parseRestoreOrigins(config.get(originsKey));
  if (!keepsId) origins.push({ topicId: spec.topicId, epoch: spec.leaderEpochs[0] ?? 0 });
  if (origins.length === 0) config.delete(originsKey);
  else config.set(originsKey, formatRestoreOrigins(origins));
  return { ...spec, config };
}

/**
 * The config overrides of a restored topic. A default of the backup's cluster that this one does not share becomes
 * an override.
 */
function configOf({ topicDefaults }: MetadataImage, { config, inherited }: RestoredTopicSpec): Map<string, string> {
  const isShared = (key: string, text: string) =>
    Object.hasOwn(topicDefaults, key) && printValue(topicDefaults[key as TopicConfigKey]) === text;
  const all = new Map([...[...inherited].filter(([key, text]) => !isShared(key, text)), ...config]);
  const promoted = parseTopicConfig(new Map([...all].filter(([key]) => isHistoryKey(key))));
  if ("problems" in promoted) throw new ClusterError("INVALID_CONFIG", promoted.problems.join("; "));
  return new Map([...all].filter(([key]) => !isHistoryKey(key)));
}

function notInBackups(what: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", `a backup does not hold ${what}`);
}
