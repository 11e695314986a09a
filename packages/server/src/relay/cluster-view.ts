// Gives a node's gateway its view of the cluster.

import type { Broker } from "@varve/broker";
import type { ClusterView } from "@varve/gateway";
import type { LogStore } from "@varve/log";
import { effectiveSetting, topicByName } from "@varve/metadata";
import { ClusterError, type NodeId, type ServerConfig } from "@varve/model";
import type { Disk } from "@varve/runtime";
import { growingTopicsTable } from "../topic-growth.ts";

export function clusterView(
  config: ServerConfig,
  broker: Pick<Broker, "image" | "catalog" | "appender" | "security">,
  disk: Pick<Disk, "space">,
  logs: Pick<LogStore, "identity" | "writeRejection">,
): ClusterView {
  const isAlone = config["controller.quorum.voters"].length === 0;
  const wanted = () => (isAlone ? 1 : effectiveSetting(broker.image, config, "default.replication.factor"));
  return {
    appender: broker.appender,
    featureLevel: () => broker.image.featureLevel,
    replicaCounts: () => ({
      wanted: wanted(),
      brokers: broker.image.brokers.size,
      controllers: broker.image.controllers.length,
    }),
    topicDefaults: () => broker.image.topicDefaults,
    freeDiskBytes: () =>
      disk.space().then(
        ({ freeBytes }) => freeBytes,
        (cause) =>
          Promise.reject(new ClusterError("BROKER_NOT_AVAILABLE", "cannot read the free disk space", { cause })),
      ),
    diskRejection(topicName) {
      if (logs.writeRejection === undefined) return undefined;
      const { image } = broker;
      // A broker with a full disk drains, and then leads only if no other replica can.
      const mayAccept = (leader: NodeId | undefined) =>
        leader !== undefined && leader !== logs.identity.nodeId && !image.brokers.get(leader)?.isDraining;
      const partitions = [...(topicByName(image, topicName)?.partitions.values() ?? [])];
      return partitions.some(({ leader }) => mayAccept(leader)) ? undefined : logs.writeRejection;
    },
    catchUp: (signal) => broker.security.syncAccess(signal),
    async growLater(name, signal) {
      await broker.catalog.write(growingTopicsTable, [{ kind: "put", key: name, value: new Uint8Array(0) }], signal);
    },
  };
}
