// A Kafka cluster as the source of a mirror.

import type { MirrorSource, SourceAccess } from "@varve/api";
import { describeAcls } from "./acls.ts";
import { SourceBrokers } from "./brokers.ts";
import { describeGroups } from "./groups.ts";
import type { SourcePorts } from "./handshake.ts";
import { describeBounds, describeEpochEnds, fetchBatches } from "./partitions.ts";
import { RegistryReader } from "./registry-reader.ts";
import { describeCluster, describeConfigs } from "./topics.ts";

/**
 * Opens a Kafka cluster as a mirror's source. It connects on first use. Call `describe` before a call that names a
 * leader.
 */
export function openKafkaSource(ports: SourcePorts, access: SourceAccess): MirrorSource {
  const brokers = new SourceBrokers(ports, access);
  const registry = new RegistryReader(ports, brokers);
  return {
    describe: (signal) => describeCluster(brokers, signal),
    describeConfigs: (names, signal) => describeConfigs(brokers, names, signal),
    describeBounds: (nodeId, partitions, signal) => describeBounds({ brokers, nodeId, signal }, partitions),
    describeEpochEnds: (nodeId, partitions, signal) => describeEpochEnds({ brokers, nodeId, signal }, partitions),
    fetch: (nodeId, reads, limits, signal) => fetchBatches({ brokers, nodeId, signal }, reads, limits),
    describeGroups: (signal) => describeGroups(brokers, signal),
    describeAccess: async (signal) => ({
      ...(await describeAcls(brokers, access.principals ?? new Map(), signal)),
      records: [],
    }),
    describeSchemas: (signal) => registry.read(signal),
    hasDeletedSchema: async (version) => registry.hasDeleted(version),
    close: () => brokers.close(),
  };
}
