// Implements `InspectionApi` from the metadata image and the local logs.

import type { ActiveProducer, DiskSpace, InspectionApi } from "@varve/api";
import { brokerAddress, topicByName } from "@varve/metadata";
import { ClusterError, type ListenerId, type PartitionId } from "@varve/model";
import { DiskError } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { inheritedValues } from "../settings/describe-settings.ts";

export function inspectionApi(context: BrokerContext, listener: ListenerId): InspectionApi {
  const { link, metadata, partitions, settings } = context;
  return {
    settings,
    viewTopic: (name) => topicByName(metadata.image, name),
    *viewTopics() {
      const { topicIds, topics } = metadata.image;
      for (const topicId of topicIds.values()) yield topics.get(topicId)!;
    },
    inheritedValues: (topic) => inheritedValues(metadata.image, topic),
    configuredGroups: () => metadata.image.settings.group.keys(),
    registeredBrokers: () =>
      [...metadata.image.brokers.values()].flatMap((broker) => {
        const address = brokerAddress(broker, listener);
        return address === undefined ? [] : [{ ...broker, address }];
      }),
    async syncMetadata(signal) {
      await metadata.waitImage(await link.committedIndex(signal), signal);
    },
    describeQuorum: (signal) => link.describeQuorum(signal),
    diskSpace: () => diskSpace(context),
    replicaBytes: (id) => partitions.get(id)?.log.byteLength,
    activeProducers: (id) => activeProducers(context, id),
  };
}

export async function diskSpace({ disk }: BrokerContext): Promise<DiskSpace> {
  try {
    return await disk.space();
  } catch (error) {
    throw error instanceof DiskError ? new ClusterError("KAFKA_STORAGE_ERROR", error.message, { cause: error }) : error;
  }
}

function activeProducers({ partitions }: BrokerContext, id: PartitionId): readonly ActiveProducer[] {
  const partition = partitions.get(id);
  if (partition === undefined) {
    const { code, message } = partitions.missing(id);
    throw new ClusterError(code, message);
  }
  return Array.from(partition.log.producers(), (producer) => ({
    producerId: producer.id,
    producerEpoch: producer.epoch,
    lastSequence: producer.lastSequences.at(-1) ?? -1,
    lastTimestampMs: producer.lastTimestampMs,
    coordinatorEpoch: producer.coordinatorEpoch,
    transactionStart: producer.transactionStart,
  }));
}
