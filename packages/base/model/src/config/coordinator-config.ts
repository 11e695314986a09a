// Server settings of the group, transaction and queue coordinators.

import type { Table } from "./property.ts";

export const coordinatorConfigTable = {
  "offsets.topic.num.partitions": {
    type: "count",
    default: 16,
    min: 1,
    max: 1_000,
    restart: true,
    about: "Partitions of __consumer_offsets; applies when the first group creates the topic.",
  },
  "offsets.topic.replication.factor": {
    type: "count",
    default: 3,
    min: 1,
    max: 32_767,
    restart: true,
    about: "Replicas of __consumer_offsets. With fewer brokers, replicas are added as brokers join.",
  },
  "offsets.topic.segment.bytes": {
    type: "bytes",
    default: 16_777_216,
    min: 4096,
    max: 1_073_741_824,
    restart: true,
    about: "Segment size of __consumer_offsets; applies when the first group creates the topic.",
  },
  "offsets.retention.minutes": {
    type: "count",
    default: 0,
    min: 0,
    max: 2_147_483_647,
    restart: true,
    about:
      "Committed offsets expire after their group has not subscribed to their topic for this long. With 0, those of Kafka clients expire after seven days, and the SDK's stay.",
  },
  "offsets.retention.check.interval.ms": {
    type: "ms",
    default: 600_000,
    min: 1,
    max: 86_400_000,
    restart: true,
    about: "How often expired offsets and unused groups are deleted.",
  },
  "group.consumer.max.size": {
    type: "count",
    default: 1_000,
    min: 1,
    max: 10_000,
    restart: true,
    about: "Maximum number of members in one consumer group.",
  },
  "transaction.state.log.num.partitions": {
    type: "count",
    default: 8,
    min: 1,
    max: 256,
    restart: true,
    about: "Partitions of __transaction_state; applies when the first transaction creates the topic.",
  },
  "transaction.state.log.replication.factor": {
    type: "count",
    default: 3,
    min: 1,
    max: 32_767,
    restart: true,
    about: "Replicas of __transaction_state. With fewer brokers, replicas are added as brokers join.",
  },
  "transaction.state.log.segment.bytes": {
    type: "bytes",
    default: 16_777_216,
    min: 4096,
    max: 1_073_741_824,
    restart: true,
    about: "Segment size of __transaction_state; applies when the first transaction creates the topic.",
  },
  "transaction.max.timeout.ms": {
    type: "ms",
    default: 900_000,
    min: 1,
    max: 2_147_483_647,
    restart: true,
    about: "The longest transaction timeout that a producer may request.",
  },
  "transactional.id.expiration.ms": {
    type: "ms",
    default: 604_800_000,
    min: 1,
    max: 2_147_483_647,
    restart: true,
    about: "A transactional id is forgotten after this long without a transaction.",
  },
  "share.coordinator.state.topic.num.partitions": {
    type: "count",
    default: 8,
    min: 1,
    max: 1_000,
    restart: true,
    about: "Partitions of __share_group_state; applies when the first queue creates the topic.",
  },
  "share.coordinator.state.topic.replication.factor": {
    type: "count",
    default: 3,
    min: 1,
    max: 32_767,
    restart: true,
    about: "Replicas of __share_group_state. With fewer brokers, replicas are added as brokers join.",
  },
  "share.coordinator.state.topic.segment.bytes": {
    type: "bytes",
    default: 16_777_216,
    min: 4096,
    max: 1_073_741_824,
    restart: true,
    about: "Segment size of __share_group_state; applies when the first queue creates the topic.",
  },
  "catalog.topic.num.partitions": {
    type: "count",
    default: 4,
    min: 1,
    max: 64,
    restart: true,
    about: "Partitions of __varve_catalog, which stores schedules; applies when the first write creates the topic.",
  },
  "catalog.topic.replication.factor": {
    type: "count",
    default: 3,
    min: 1,
    max: 32_767,
    restart: true,
    about: "Replicas of __varve_catalog. With fewer brokers, replicas are added as brokers join.",
  },
  "catalog.topic.segment.bytes": {
    type: "bytes",
    default: 16_777_216,
    min: 4096,
    max: 1_073_741_824,
    restart: true,
    about: "Segment size of __varve_catalog; applies when the first write creates the topic.",
  },
} as const;
coordinatorConfigTable satisfies Table;

/** How long the offsets that expire are kept, by the value of `offsets.retention.minutes`. */
export function offsetsRetentionMinutes(setting: number): number {
  return setting || 10_080;
}
