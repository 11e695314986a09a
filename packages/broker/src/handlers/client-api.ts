// Implements `BrokerApi` for one listener by routing each call to a handler or the controller.

import type { BrokerApi, KeyApi, NewTopic, Outcome, TopicSummary } from "@varve/api";
import type { WriteClass } from "@varve/log";
import { ClusterError, countNodes, type ListenerId } from "@varve/model";
import type { Logger } from "@varve/runtime";
import { backupApi } from "../backup/backup-api.ts";
import type { BrokerContext } from "../context.ts";
import {
  checkInternalConfig,
  internalTopicFailure,
  isInternal,
  rejectInternal,
} from "../coordinators/internal-topic.ts";
import { describeHealth } from "../health/cluster-health.ts";
import { inspectionApi } from "../local-logs/inspection.ts";
import { isPipelineCopy } from "../local-logs/read-only.ts";
import { readBarrier } from "../metadata/read-barrier.ts";
import { describeSettings } from "../settings/describe-settings.ts";
import type { WriteGate } from "../transactions/write-gate.ts";
import { classOfNewTopic } from "../write-class.ts";
import { checksumRecords } from "./checksum-records.ts";
import { deleteRecords } from "./delete-records.ts";
import { setDraining } from "./draining.ts";
import { endOfEpoch } from "./end-of-epoch.ts";
import { fetch } from "./fetch.ts";
import { listOffsets } from "./list-offsets.ts";
import { produce } from "./produce.ts";
import { removeBroker } from "./remove-broker.ts";
import { describeReplicas } from "./replica-sizes.ts";
import { logDeletions, logGrowth } from "./topic-warnings.ts";
import { describeCluster, describeConfigs, describeTopics, findTopic, listTopics, withVersion } from "./topics.ts";
import { describeTraffic } from "./traffic.ts";

/**
 * Creates the handlers of produce, fetch and admin requests for one client listener.
 * @param listener selects the broker addresses to advertise to these clients.
 */
export function clientApi(
  context: BrokerContext,
  gate: WriteGate,
  listener: ListenerId,
  logger: Logger,
): Omit<BrokerApi, keyof KeyApi> {
  const { link, metadata, producerIds } = context;
  return {
    ...inspectionApi(context, listener),
    ...context.restores,
    ...backupApi(context),
    ...context.mirrors,
    produce: (request) => produce(context, request, gate),
    fetch: (request, signal) => fetch(context, request, signal, listener),
    describeCluster: async () => describeCluster(context, listener),
    listTopics: async (after, limit) => listTopics(context, after, limit),
    describeTopics: async (topics) => withVersion(context, describeTopics(context, topics)),
    findTopic: (topic) => findTopic(context, topic),
    async describeConfigs(topicName, signal) {
      if (isPipelineCopy(metadata.image, topicName)) await readBarrier(context, signal);
      return describeConfigs(context, topicName);
    },
    createTopics: async (topics, validateOnly, signal) => {
      for (const { name } of topics) rejectIfDiskFull(context, classOfNewTopic(name));
      const { image } = metadata;
      const failureOf = ({ name, config }: NewTopic) =>
        isInternal(image, name) ? internalTopicFailure(name) : context.tiering.configFailure(name, config);
      const outcomes = [
        ...(await context.metadataAdmission.createTopics(
          topics.filter((topic) => failureOf(topic) === undefined),
          validateOnly,
          signal,
        )),
      ];
      const inOrder = topics.map((topic): Outcome<TopicSummary> => {
        const failure = failureOf(topic);
        return failure === undefined ? outcomes.shift()! : { kind: "failed", failure };
      });
      return withVersion(context, inOrder);
    },
    deleteTopics: async (topics, signal) => {
      const { image } = metadata;
      const outcomes = await link.deleteTopics(topics, signal);
      logDeletions(logger, image, outcomes);
      return withVersion(context, outcomes);
    },
    createPartitions: async (name, target, validateOnly, signal) => {
      rejectIfDiskFull(context, "user");
      rejectInternal(metadata.image, name);
      await context.metadataAdmission.createPartitions(name, target, validateOnly, signal);
      if (!validateOnly) logGrowth(logger, metadata.image, name);
    },
    alterConfigs: async (change, signal) => {
      checkInternalConfig(metadata.image, change);
      const failure = context.tiering.configFailure(change.topicName, change.set);
      if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
      return context.metadataAdmission.alterConfigs(change, signal);
    },
    describeSettings: (resource, signal) => describeSettings(context, resource, signal),
    alterSettings: (change, signal) => context.metadataAdmission.alterSettings(change, signal),
    describeReplicas: async (brokerId, ids) => describeReplicas(context, brokerId, ids),
    deleteRecords: (entries, signal) => deleteRecords(context, entries, signal),
    listOffsets: (entries, signal) => listOffsets(context, entries, signal),
    endOfEpoch: (lookup) => endOfEpoch(context, lookup),
    initProducerId: async () => ({ producerId: await producerIds.next(), producerEpoch: 0 }),
    describeHealth: (signal) => describeHealth(context, listener, signal),
    describeTraffic: async (brokerId) => describeTraffic(context, brokerId),
    electLeaders: (partitions, kind, signal) => link.electLeaders(partitions, kind, signal),
    reassignPartitions: (changes, signal) => link.reassignPartitions(changes, signal),
    balanceCluster: (request, signal) => link.balanceCluster(request, signal),
    describeBalance: (signal) => link.describeBalance(signal),
    alterBalance: (change, signal) => link.alterBalance(change, signal),
    setDraining: (brokerId, isDraining) => setDraining(context, listener, brokerId, isDraining),
    setDemoted: (nodeId, isDemoted, signal) => context.link.setDemoted(nodeId, isDemoted, signal),
    removeBroker: (brokerId, signal) => removeBroker(context, brokerId, signal),
    addController: (nodeId, address, signal) => link.addController(nodeId, address, signal),
    checksumRecords: (brokerId, range, signal) => checksumRecords(context, brokerId, range, signal),
  };
}

/**
 * Rejects new partitions if the only node's disk is full.
 * @throws {ClusterError} KAFKA_STORAGE_ERROR
 */
function rejectIfDiskFull({ logs, metadata }: BrokerContext, writeClass: WriteClass): void {
  const rejection = logs.rejectionOf(writeClass);
  if (rejection !== undefined && countNodes(metadata.image.brokers.keys()) <= 1)
    throw new ClusterError(rejection.code, rejection.message);
}
