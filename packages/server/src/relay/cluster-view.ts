// Gives a node's gateway its view of the cluster.

import { nodeMemberId } from "@varve/api";
import type { Broker } from "@varve/broker";
import type { ClusterView } from "@varve/gateway";
import type { LogStore } from "@varve/log";
import { deltaBetween, effectiveSetting, topicByName, unifiedName } from "@varve/metadata";
import { ClusterError, countNodes, type Failure, type NodeId, type ServerConfig } from "@varve/model";
import type { Disk } from "@varve/runtime";
import type { TransportMetrics } from "@varve/transport-grpc";
import { growingTopicsTable } from "../topic-growth.ts";
import { countedSubscription } from "./local-queue-calls.ts";

export function clusterView(
  config: ServerConfig,
  broker: Broker,
  disk: Pick<Disk, "space">,
  logs: Pick<LogStore, "identity" | "writeRejection">,
  metrics: TransportMetrics,
): ClusterView {
  const isAlone = config["controller.quorum.voters"].length === 0;
  const wanted = () => (isAlone ? 1 : effectiveSetting(broker.image, config, "default.replication.factor"));
  return {
    queues: {
      listMember: (member) => broker.queueApi.listMember(member),
      subscribe: (ended) => countedSubscription(broker.queueApi.subscribe(ended), metrics),
    },
    memberId: nodeMemberId({ id: logs.identity.nodeId, incarnation: broker.incarnation }),
    leadersOf: (topicName) => topicByName(broker.image, topicName),
    collides: (topicName) => broker.image.collidingNames.has(unifiedName(topicName)),
    async *topicChanges(signal) {
      const nextChanges = followTopics(broker);
      for (;;) yield await nextChanges(signal);
    },
    unavailable: () => broker.redirects.rejectionOf("gateway"),
    watchRequest: (fail) => broker.redirects.watchRequest(fail),
    appender: broker.appender,
    catalog: broker.catalog,
    groupsOn: broker.groupsOn,
    replicaCounts: () => ({
      wanted: wanted(),
      brokers: countNodes(broker.image.brokers.keys()),
      controllers: broker.image.controllers.length,
    }),
    topicDefaults: () => broker.image.topicDefaults,
    freeDiskBytes: () =>
      disk.space().then(
        ({ freeBytes }) => freeBytes,
        (cause) =>
          Promise.reject(new ClusterError("BROKER_NOT_AVAILABLE", "cannot read the free disk space", { cause })),
      ),
    localReplicas(topicName) {
      const topic = topicByName(broker.image, topicName);
      return [...(topic?.partitions.keys() ?? [])].flatMap((partition) => {
        const log = broker.partition({ topicId: topic!.topicId, partition })?.log;
        return log === undefined ? [] : { partition, logStart: log.logStart, bytes: log.byteLength };
      });
    },
    writeRejection(topicName) {
      const { image } = broker;
      const topic = topicByName(image, topicName);
      // A broker with a full disk drains, and then leads only if no other replica can.
      const mayTakeOver = (id: NodeId) => id !== logs.identity.nodeId && !image.brokers.get(id)?.isDraining;
      if (topic === undefined) return [...image.brokers.keys()].some(mayTakeOver) ? undefined : logs.writeRejection;
      let rejection: Failure | undefined;
      for (const [partition, { inSyncReplicas }] of topic.partitions) {
        const local = broker.partition({ topicId: topic.topicId, partition });
        const isStuck = logs.writeRejection !== undefined && !inSyncReplicas.some(mayTakeOver);
        rejection = isStuck ? logs.writeRejection : local && broker.backlogRejection(local);
        if (rejection === undefined) break;
      }
      return rejection;
    },
    catchUp: (signal) => broker.security.syncAccess(signal),
    async growLater(name, signal) {
      await broker.catalog.write(growingTopicsTable, [{ kind: "put", key: name, value: new Uint8Array(0) }], signal);
    },
  };
}

/**
 * Returns a function that waits for the next metadata image, and resolves to the names of the topics that it
 * changed. The image is held here, since a suspended generator keeps the old values of its variables, and would
 * pin one for good.
 */
function followTopics(broker: Broker): (signal: AbortSignal) => Promise<string[]> {
  let before = broker.image;
  return async (signal) => {
    if (broker.image === before) await broker.nextImage(signal);
    const { after, topicsAdded, topicsRemoved, topicsChanged } = deltaBetween(before, broker.image);
    before = after;
    return [...topicsAdded, ...topicsRemoved, ...topicsChanged.map((topic) => topic.after)].map(({ name }) => name);
  };
}
