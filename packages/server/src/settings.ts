// Maps server settings to each component's options.

import type { ConnectPeer, PeerIdentity } from "@varve/api";
import type { BrokerOptions } from "@varve/broker";
import type { ControllerOptions, QuorumOptions } from "@varve/controller";
import type { LogStoreOptions } from "@varve/log";
import { defaults, offsetsRetentionMinutes, type ServerConfig, topicConfigTable } from "@varve/model";
import { defaultGrpcLimits, type GrpcLimits } from "@varve/transport-grpc";
import { type Voter, votersOf } from "./config/voters.ts";

const topicDefaults = defaults(topicConfigTable);

export function logStoreOptions(config: ServerConfig, onDiskFailure: (error: Error) => void): LogStoreOptions {
  return {
    clusterId: config["cluster.id"] === "" ? undefined : config["cluster.id"],
    nodeId: config["node.id"],
    hasPeers: votersOf(config).length > 0,
    // A topic's real config is applied from the metadata before any write.
    configOf: () => topicDefaults,
    journalFiles: config["journal.files"],
    journalFileBytes: config["journal.file.bytes"],
    journalWaitingBytesMax: config["journal.waiting.bytes"],
    tailBytesMax: config["tail.bytes"],
    openFilesMax: config["open.files"],
    diskFreeBytesMin: config["disk.free.bytes"],
    retentionCheckMs: config["log.retention.check.interval.ms"],
    cleaner: { backoffMs: config["log.cleaner.backoff.ms"], keyMapBytesMax: config["log.cleaner.dedupe.buffer.size"] },
    producerExpiryMs: config["producer.id.expiration.ms"],
    scrubBytesPerSecond: config["scrub.bytes.per.second"],
    onDiskFailure,
  };
}

export function quorumOptions(
  config: ServerConfig,
  voters: readonly Voter[],
  connect: ConnectPeer | undefined,
): QuorumOptions {
  return {
    nodeId: config["node.id"],
    folder: "controller",
    voters,
    isSpare: config.roles.includes("broker") && voters.every(({ nodeId }) => nodeId !== config["node.id"]),
    electionTimeoutMs: config["controller.quorum.election.timeout.ms"],
    connect,
  };
}

export function controllerOptions(
  config: ServerConfig,
  connect: ConnectPeer | undefined,
): Omit<ControllerOptions, "clusterId" | "onStorageFailure"> {
  return {
    nodeId: config["node.id"],
    connect,
    sessionTimeoutMs: config["broker.session.timeout.ms"],
    silenceTimeoutMs: config["broker.silence.timeout.ms"],
    autoDemotion: config["auto.demotion.enable"],
    autoLeaderRebalance: config["auto.leader.rebalance.enable"],
    snapshotRecordsMin: 1000,
    balancing: config,
    defaults: { partitionCount: config["num.partitions"], replicationFactor: config["default.replication.factor"] },
  };
}

export function brokerOptions(
  config: ServerConfig,
  { nodeId, incarnation }: PeerIdentity,
): Omit<BrokerOptions, "schedules"> {
  return {
    settings: config,
    nodeId,
    incarnation,
    rack: config["broker.rack"],
    host: config["broker.host"],
    heartbeatIntervalMs: config["broker.heartbeat.interval.ms"],
    lagTimeMaxMs: config["replica.lag.time.max.ms"],
    groups: {
      groupSizeMax: config["group.consumer.max.size"],
      offsetsRetentionMs: offsetsRetentionMinutes(config["offsets.retention.minutes"]) * 60_000,
      keepsSdkGroups: config["offsets.retention.minutes"] === 0,
      expiryIntervalMs: config["offsets.retention.check.interval.ms"],
      topic: {
        partitionCount: config["offsets.topic.num.partitions"],
        segmentBytes: config["offsets.topic.segment.bytes"],
        replicationFactor: config["offsets.topic.replication.factor"],
      },
    },
  };
}

export function transportLimits(config: ServerConfig): GrpcLimits {
  return {
    ...defaultGrpcLimits,
    connectionsMax: config.connections,
    streamsPerConnectionMax: config["connection.streams"],
  };
}
