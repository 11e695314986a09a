// Gives a node's gateways direct calls to its broker.

import type { Broker } from "@varve/broker";
import type { LocalBroker } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { isPasswordOf } from "@varve/security";

export function localBroker(broker: Broker, hashing: Hashing | undefined): LocalBroker {
  return {
    data: broker.api(0),
    queues: broker.queueApi,
    leaderOf({ topicId, partition }) {
      const state = broker.image.topics.get(topicId)?.partitions.get(partition);
      return state?.leader === undefined ? undefined : { nodeId: state.leader, epoch: state.leaderEpoch };
    },
    topicNames: () => broker.image.topicIds.keys(),
    acls: () => broker.image.acls.values(),
    hasPassword: async (user, password) =>
      hashing !== undefined && isPasswordOf(hashing, broker.image.users.get(user)?.credentials ?? [], password),
    addHealthSource: (source) => broker.addHealthSource(source),
    addressOf: (nodeId) => broker.image.brokers.get(nodeId)?.addresses[0],
    advertisedAddresses: () =>
      [...broker.image.brokers.values()].flatMap(({ addresses, listeners = [] }) => [
        ...addresses,
        ...listeners.map(({ address }) => address),
      ]),
    endOfEpoch(id, epoch) {
      const partition = broker.partition(id);
      const history = partition?.role === "leader" ? partition.history : undefined;
      return history?.endOfEpoch(epoch) ?? { epoch: -1, endOffset: history?.logStart ?? 0 };
    },
    producerTail(id, leaderEpoch, producerId) {
      const partition = broker.partition(id);
      if (partition?.role !== "leader" || partition.leaderEpoch !== leaderEpoch)
        throw new ClusterError("NOT_LEADER_OR_FOLLOWER", "this node does not lead the partition");
      const { epoch = 0, lastSequences = [], lastOffsets = [] } = partition.log.producer(producerId) ?? {};
      const [lastSequence, lastOffset] = [lastSequences.at(-1), lastOffsets.at(-1)];
      return lastSequence === undefined || lastOffset === undefined ? undefined : { epoch, lastSequence, lastOffset };
    },
  };
}
