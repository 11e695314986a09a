// Checks a mirror's definition against both clusters, and then stores it.

import type { MirrorDefinition, MirrorPlan, Outcome, SourceCluster, SourceSchemas, SourceTopic } from "@varve/api";
import { attempt, type MirrorHost } from "@varve/broker";
import { mirrorOf, stateTopicOf, topicByName } from "@varve/metadata";
import {
  ClusterError,
  failureOf,
  internalTopicNames,
  offsetZero,
  parseMirrorConfig,
  type TopicId,
  uuidToText,
} from "@varve/model";
import { releaseAll } from "@varve/runtime";
import { abridge, alterMirror, type MirrorContext, type MirrorPorts, slices } from "./context.ts";
import { orFailed } from "./copying/lane.ts";
import { openSource } from "./sources/open-source.ts";
import { stateTopicNames } from "./stages.ts";
import { readAccess, rejectProblems, type WantedAccess } from "./supervising/access.ts";
import { staleWarnings } from "./supervising/observations.ts";
import { importsSchemas, SchemaImport, schemaWarnings } from "./supervising/schemas.ts";
import { deletionsOf, inRequests, selectedTopics, specsOf, type TopicSpecs } from "./supervising/topics.ts";

/**
 * The time limit for checking a new mirror's source. It is below the SDK's request timeout, so that
 * the caller learns the cause of a failure.
 */
const checkMsMax = 20_000;
/**
 * An assumed upper bound on the producer ids that a Kafka source has issued. Kafka allocates them
 * in blocks of 1,000, and does not report the highest.
 */
const kafkaProducerIds = 2 ** 31;
/**
 * The most warnings in the response to saving a mirror, which keeps it within the message size
 * limit.
 */
const warningsMax = 5_000;
const probedTopicsMax = 500;
const standbyAdvice = "start a standby with empty data directories, or name the topics to copy with --topics";

/**
 * Checks a mirror's definition against both clusters, and stores it unless `validateOnly` is set.
 */
export async function saveMirror(
  host: MirrorHost,
  ports: MirrorPorts,
  { name, config: given, validateOnly }: MirrorDefinition,
  signal: AbortSignal,
): Promise<MirrorPlan> {
  const mirror = parseMirrorConfig(name, given, "given");
  const context = { host, ports, mirror, source: openSource(host, ports, mirror), signal };
  const reading = attempt(ports.clock, checkMsMax, signal, (within) => readSource({ ...context, signal: within }));
  // The source's own code would read as a failure of the caller's connection or login.
  const { cluster, topics, specs, dropped, access, schemas } = await reading
    .catch((error: unknown) => {
      const { code, message } = failureOf(error);
      const cause = code === "REQUEST_TIMED_OUT" ? "it does not respond" : message;
      throw new ClusterError("INVALID_CONFIG", `mirror ${name} cannot read ${mirror.from}: ${cause}`);
    })
    .finally(() => context.source.close());
  rejectProblems(access?.problems.map((problem) => `mirror ${name}: ${problem}`) ?? []);
  const { image } = host.metadata;
  for (const stateName of mirror.isStandby ? stateTopicNames : []) {
    if (stateTopicOf(image, stateName) === undefined || topics.some((topic) => topic.name === stateName)) continue;
    throw new ClusterError("POLICY_VIOLATION", `this cluster has a ${stateName} of its own; ${standbyAdvice}`);
  }
  const isKnown = ({ name: topicName }: { readonly name: string }) =>
    topicByName(image, topicName)?.config["mirror.name"] === name;
  const added = specs.filter((spec) => !isKnown(spec));
  const returningTopicCount = added.filter((spec) => image.topicIds.has(spec.name)).length;
  const isDeleted = (topicId: TopicId) => cluster.deletedTopicIds?.includes(topicId) === true;
  const own = [...image.topics.values()].find(
    (topic) => !internalTopicNames.includes(topic.name) && !isDeleted(topic.topicId),
  )?.name;
  if (mirror.isStandby && own !== undefined && returningTopicCount === 0 && !image.settings.mirror.has(name))
    throw new ClusterError("POLICY_VIOLATION", `this cluster has the topic ${own}; ${standbyAdvice}`);
  const definition = {
    config: new Map([...given, ["source.cluster.id", cluster.clusterId]]),
    mirrorId: uuidToText(ports.entropy.bytes(16)),
    sourceProducerId: cluster.nextProducerId ?? kafkaProducerIds,
    deletions: deletionsOf(context, cluster),
  };
  // A returning cluster's coordinators stop first. The supervisor adds what one request does not hold.
  const isState = (spec: { readonly name: string }) => Number(stateTopicNames.includes(spec.name));
  const [first = [], ...rest] = inRequests(added.sort((one, other) => isState(other) - isState(one)));
  for (const some of rest) await alterMirror(context, { ...definition, topics: some, validateOnly: true });
  if (schemas !== undefined && !validateOnly) {
    // Records arrive at once, and may be promoted before any schema is imported.
    await alterMirror(context, { ...definition, topics: first, validateOnly: true });
    await (await ports.loadSchemas()).reserveIds(schemas.highestId, signal);
  }
  await alterMirror(context, { ...definition, topics: first, validateOnly });
  const before = mirrorOf(image, name);
  if (before !== undefined && importsSchemas(before) && schemas === undefined && !validateOnly) {
    const ended = new SchemaImport({ ...context, mirror: before });
    await ended.skipIds(false);
    await ended.finish();
  }
  const warnings = Array.from(dropped, ([key, reason]) => `the topic setting ${key} is not copied: ${reason}`);
  if (topics.length === 0) warnings.push(`the source shows no topic that matches ${mirror.topics} yet`);
  const all = abridge(
    [...staleWarnings(context), ...warnings, ...(schemas ? schemaWarnings(schemas) : []), ...(access?.warnings ?? [])],
    warningsMax,
  );
  return { isStandby: mirror.isStandby, topicCount: topics.length, returningTopicCount, warnings: all };
}

interface SourceReading extends TopicSpecs {
  readonly cluster: SourceCluster;
  readonly topics: readonly SourceTopic[];
  readonly access: WantedAccess | undefined;
  readonly schemas: SourceSchemas | undefined;
}

/**
 * Makes each kind of call to the source once, so that a missing permission fails the mirror's
 * creation.
 */
async function readSource(context: MirrorContext): Promise<SourceReading> {
  const { source, mirror, signal } = context;
  const cluster = await source.describe(signal);
  const topics = selectedTopics(context, cluster);
  const found = await specsOf(context, topics);
  const [problem] = found.problems;
  if (problem !== undefined) throw new ClusterError("INVALID_CONFIG", `topic ${problem[0]}: ${problem[1]}`);
  const firsts = topics
    .filter(({ name }) => !stateTopicNames.includes(name))
    .map(({ topicId, name: topicName, partitions }) => ({
      ...partitions[0]!,
      id: { topicId, partition: 0 },
      topicName,
      from: offsetZero,
    }));
  for (const [leader, led] of Map.groupBy(firsts, (first) => first.leader)) {
    for (const reads of leader === undefined ? [] : slices(led, probedTopicsMax)) {
      const limits = { maxWaitMs: 0, maxBytes: 1, partitionBytesMax: 1 };
      const outcomes = await orFailed(reads, () => source.fetch(leader!, reads, limits, signal));
      for (const outcome of outcomes) if (outcome.kind === "ok") releaseAll(outcome.value.chunks);
      rejectDenied(outcomes);
    }
  }
  rejectDenied(await source.describeGroups(signal));
  const access = mirror.acls ? await readAccess(context) : undefined;
  const schemas = importsSchemas(mirror) ? await source.describeSchemas(signal) : undefined;
  return { ...found, cluster, topics, access, schemas };
}

/**
 * Throws if the source has denied access to any item. Other failures are ignored, since they may
 * come from a passing failover.
 */
function rejectDenied(outcomes: readonly Outcome<unknown>[]): void {
  for (const outcome of outcomes) {
    if (outcome.kind === "failed" && /AUTHORIZATION_FAILED$|^POLICY_VIOLATION$/.test(outcome.failure.code))
      throw new ClusterError(outcome.failure.code, outcome.failure.message);
  }
}
