// A monitor that polls a broker's traffic through the SDK, and the controller quorum through Kafka's protocol.

import { KafkaConnections, kafkaPort } from "../../kafka/connections.ts";
import type { Workload } from "../workload.ts";

const request = { topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }] };

export const monitoring: Workload = {
  name: "monitoring",
  guarantee: "every broker reports its traffic, and the quorum's leader is one of its voters",
  config: (host) => ({ "kafka.listener": [`${host}:${kafkaPort}`] }),
  start() {
    const problems = new Set<string>();
    return {
      async setUp() {},
      async write({ varve, ports, random, login, address }) {
        const { brokers } = await varve.admin.describeCluster();
        await varve.admin.describeTraffic(random.pick(brokers).id);
        using connections = new KafkaConnections(ports, login);
        const { topics } = await connections.call(address("kafka"), "DescribeQuorum", request);
        const { leaderId, currentVoters } = topics[0]!.partitions[0]!;
        if (!currentVoters.some(({ replicaId }) => replicaId === leaderId))
          problems.add(`leader ${leaderId} is no voter`);
      },
      check: async () => [...problems],
      async remove() {},
    };
  },
};
