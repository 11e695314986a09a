// Gives a node's gateway its view of the cluster.

import type { Broker } from "@varve/broker";
import type { ClusterView } from "@varve/gateway";
import { effectiveSetting } from "@varve/metadata";
import { ClusterError, type ServerConfig } from "@varve/model";
import type { Disk } from "@varve/runtime";
import { growingTopicsTable } from "../topic-growth.ts";

export function clusterView(
  config: ServerConfig,
  broker: Pick<Broker, "image" | "catalog" | "appender" | "security">,
  disk: Pick<Disk, "space">,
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
    catchUp: (signal) => broker.security.syncAccess(signal),
    async growLater(name, signal) {
      await broker.catalog.write(growingTopicsTable, [{ kind: "put", key: name, value: new Uint8Array(0) }], signal);
    },
  };
}
