// Metadata: brokers, partition leaders, and automatic topic creation.

import type { Outcome, TopicDescription, TopicReference } from "@varve/api";
import { clusterResource, type ErrorCode, errorTable, internalTopicNames, topicNameProblem } from "@varve/model";
import { turn } from "@varve/runtime";
import type { Handler, RequestContext } from "../../handler.ts";
import { autoCreatedTopicsMax, elementsPerStep } from "../../limits.ts";
import { Metadata } from "../../schemas/index.ts";
import { forEachInSteps } from "../../steps.ts";
import { type Request, zeroUuid } from "../../wire/schema.ts";
import { mapSliced } from "../admin/shared/items.ts";
import { authorizedOperations, topicDenial } from "../permissions.ts";
import { attempt, endpointOf, errorNumber } from "../values.ts";
import { advertisedController, listedTopics, partitionMetadata } from "./topic-metadata.ts";

/**
 * How long a Metadata request waits for topics to be auto-created. The leaders of existing topics must not stay
 * hidden behind a controller that does not respond.
 */
const autoCreateWaitMs = 2_000;

export const metadata: Handler<typeof Metadata> = {
  schema: Metadata,
  async handle(request, context) {
    const { api, signal } = context;
    const references = await requestedTopics(request, context);
    const creationErrors =
      context.autoCreateTopics() && request.allowAutoTopicCreation
        ? await createMissing(references, context)
        : undefined;
    const [cluster, outcomes] = await Promise.all([api.describeCluster(signal), describeInSteps(references, context)]);
    const reachable = new Set(cluster.brokers.map(({ id }) => id));
    return {
      clusterId: cluster.clusterId,
      controllerId: advertisedController(cluster),
      brokers: cluster.brokers.map(({ id, address, rack }) => ({
        nodeId: id,
        ...endpointOf(address, context),
        rack: rack || null,
      })),
      clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
        ? authorizedOperations(context, clusterResource)
        : undefined,
      topics: await mapSliced(context.clock, outcomes.entries(), ([at, described]) => {
        const outcome = hideInternalTopic(described, context);
        if (outcome.kind === "ok") {
          const { name, topicId, partitions } = outcome.value;
          return {
            name,
            topicId,
            isInternal: internalTopicNames.includes(name),
            topicAuthorizedOperations: request.includeTopicAuthorizedOperations
              ? authorizedOperations(context, { type: "topic", name })
              : undefined,
            partitions: partitions.map((partition) => partitionMetadata(partition, reachable)),
          };
        }
        const reference = references[at]!;
        if ("topicId" in reference) return { ...reference, name: null, errorCode: errorNumber(outcome.failure.code) };
        const { name } = reference;
        const isInvalid = outcome.failure.code !== "TOPIC_AUTHORIZATION_FAILED" && topicNameProblem(name) !== undefined;
        const code = isInvalid ? "INVALID_TOPIC_EXCEPTION" : (creationErrors?.get(name) ?? outcome.failure.code);
        if (code === "UNKNOWN_TOPIC_OR_PARTITION" && request.allowAutoTopicCreation && !context.autoCreateTopics())
          context.missingTopicLog.write(name, context.clientId, context.connection.remoteAddress);
        return { name, errorCode: errorNumber(code) };
      }),
    };
  },
};

async function describeInSteps(
  references: readonly TopicReference[],
  { api, clock, signal }: RequestContext,
): Promise<Outcome<TopicDescription>[]> {
  const outcomes = [...(await api.describeTopics(references.slice(0, elementsPerStep), signal))];
  while (outcomes.length < references.length) {
    await turn(clock);
    outcomes.push(
      ...(await api.describeTopics(references.slice(outcomes.length, outcomes.length + elementsPerStep), signal)),
    );
  }
  return outcomes;
}

/**
 * Hides an internal topic from a Metadata response. The service shows them to every user for the SDK's sake, but
 * Kafka clients use FindCoordinator instead.
 */
function hideInternalTopic(outcome: Outcome<TopicDescription>, context: RequestContext): Outcome<TopicDescription> {
  const failure =
    outcome.kind === "ok" &&
    internalTopicNames.includes(outcome.value.name) &&
    topicDenial(context, "describe", { name: outcome.value.name });
  return failure ? { kind: "failed", failure } : outcome;
}

/**
 * The topics that a request names, without duplicates, so that a small request cannot multiply the size of its
 * response.
 */
async function requestedTopics(
  { topics }: Request<typeof Metadata>,
  context: RequestContext,
): Promise<readonly TopicReference[]> {
  const wantsAll = topics === null || (context.version === 0 && topics.length === 0);
  if (wantsAll) return mapSliced(context.clock, listedTopics(context), ({ name }) => ({ name }));
  const references = new Map<string, TopicReference>();
  await forEachInSteps(context.clock, topics, ({ name, topicId }) => {
    if (topicId === zeroUuid) references.set(`name ${name}`, { name: name ?? "" });
    else references.set(topicId, { topicId });
  });
  return [...references.values()];
}

/**
 * Auto-creates missing topics.
 * @returns the error to report for each topic, should it still be missing.
 */
async function createMissing(
  references: readonly TopicReference[],
  { api, permissions, clock, signal }: RequestContext,
): Promise<ReadonlyMap<string, ErrorCode>> {
  const errors = new Map<string, ErrorCode>();
  const names: string[] = [];
  await forEachInSteps(clock, references, (reference) => {
    if (!("name" in reference) || api.findTopic(reference) !== undefined) return;
    const { name } = reference;
    if (internalTopicNames.includes(name) || topicNameProblem(name) !== undefined) return;
    if (!permissions.allows("describe", { type: "topic", name })) return;
    errors.set(name, "LEADER_NOT_AVAILABLE");
    if (names.length < autoCreatedTopicsMax) names.push(name);
  });
  if (names.length === 0) return errors;
  const topics = names.map((name) => ({
    name,
    partitionCount: undefined,
    replicationFactor: undefined,
    config: new Map(),
  }));
  const timeout = Promise.withResolvers<undefined>();
  const timer = clock.setTimer(autoCreateWaitMs, () => timeout.resolve(undefined));
  const created = await Promise.race([attempt(() => api.createTopics(topics, false, signal)), timeout.promise]);
  timer.cancel();
  if (created?.kind !== "ok") return errors;
  for (const [at, outcome] of created.value.entries()) {
    if (outcome.kind === "ok") continue;
    const { code } = outcome.failure;
    if (code !== "TOPIC_ALREADY_EXISTS" && !errorTable[code].retriable) errors.set(names[at]!, code);
  }
  return errors;
}
