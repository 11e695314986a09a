// Topic settings: Kafka's keys and defaults, plus Varve's own, such as `durability` and `key.index`.

import { inertTopicConfigTable, inertValueProblem } from "./inert-topic-config.ts";
import { managedTopicConfigTable } from "./managed-topic-config.ts";
import type { Table, Values } from "./property.ts";
import { parseValue } from "./property.ts";
import { pulsarTopicConfigTable } from "./pulsar-topic-config.ts";
import { throttledReplicasTable, valueLengthMaxOf } from "./throttled-replicas.ts";
import { tieredTopicConfigTable } from "./tiered-topic-config.ts";

const coreTable = {
  "cleanup.policy": {
    type: "list",
    choices: ["compact", "delete"],
    default: ["delete"],
    restart: false,
    about:
      "delete drops whole segments by age and size; compact keeps the latest record of each key; an empty list keeps everything.",
  },
  durability: {
    type: "choice",
    choices: ["fsync", "replicated"],
    default: "fsync",
    restart: false,
    about: "When a write is acknowledged: once the in-sync replicas have it on disk (fsync) or in memory (replicated).",
  },
  "job.steps": {
    type: "boolean",
    default: false,
    restart: false,
    about:
      "The topic holds the steps of its queue's jobs. It then has key.index, one partition and no compaction. A queue with steps sets this.",
  },
  "key.index": {
    type: "boolean",
    default: false,
    restart: false,
    about:
      "Index the records by key, for a key's history and conditional appends. Such a topic never grows, and its retention.ms defaults to -1.",
  },
  "max.message.bytes": {
    type: "bytes",
    default: 1_048_588,
    min: 61,
    max: 12_582_912,
    restart: false,
    about: "Largest record batch that a producer may send.",
  },
  "message.timestamp.after.max.ms": {
    type: "ms",
    default: 3_600_000,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: false,
    about: "How far a batch's timestamp may be ahead of the broker's clock.",
  },
  "message.timestamp.before.max.ms": {
    type: "ms",
    default: 9_007_199_254_740_991,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: false,
    about:
      "How far a record's timestamp may be behind the broker's clock. Setting it makes the broker parse every record.",
  },
  "message.timestamp.type": {
    type: "choice",
    choices: ["CreateTime", "LogAppendTime"],
    default: "CreateTime",
    restart: false,
    about: "Whether records carry the producer's timestamp or the broker's append time.",
  },
  "min.insync.replicas": {
    type: "count",
    default: 2,
    min: 1,
    max: 32_767,
    restart: false,
    about:
      "Replicas that must have a record before it is acknowledged and visible to consumers; capped at the replication factor.",
  },
  "unclean.leader.election.enable": {
    type: "boolean",
    default: false,
    restart: false,
    about: "Elect an out-of-sync replica if no other is available. This can lose acknowledged records.",
  },
  "queue.start.epoch": {
    type: "count",
    default: 2_147_483_647,
    min: 0,
    max: 2_147_483_647,
    restart: false,
    about: "The last leader epoch whose records queue.start.offset skips. Later ones have replaced a lost tail.",
  },
  "queue.start.offset": {
    type: "count",
    default: 0,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: false,
    about:
      "Where a new queue with the topic's name starts in partition 0. Deleting a queue object's queue sets it, so that its jobs do not run again.",
  },
  "retention.bytes": {
    type: "bytes",
    default: -1,
    min: -1,
    max: 9_007_199_254_740_991,
    restart: false,
    about: "The oldest segments are deleted while the partition is larger than this. -1 is unlimited.",
  },
  "retention.bytes.default": {
    type: "bytes",
    default: -1,
    min: -1,
    max: 9_007_199_254_740_991,
    restart: false,
    about:
      "The retention.bytes that a gateway chose for its topic. While the two are equal, that limit waits for unfinished jobs, and writes are rejected at twice its size.",
  },
  "retention.ms": {
    type: "ms",
    default: 604_800_000,
    min: -1,
    max: 9_007_199_254_740_991,
    restart: false,
    about:
      "A segment is deleted when both its newest record's timestamp and its last write are older than this. -1 is unlimited.",
  },
  "retention.strict": {
    type: "boolean",
    default: false,
    restart: false,
    about:
      "Whether retention.ms also deletes records that a queue has not finished. Otherwise they are kept until it has.",
  },
  "segment.bytes": {
    type: "bytes",
    default: 1_073_741_824,
    min: 4096,
    max: 2_147_483_647,
    restart: false,
    about: "The active segment rolls at this size.",
  },
  "segment.ms": {
    type: "ms",
    default: 604_800_000,
    min: 1,
    max: 9_007_199_254_740_991,
    restart: false,
    about: "The active segment rolls at this age, measured from its first record's timestamp.",
  },
  "index.interval.bytes": {
    type: "bytes",
    default: 4096,
    min: 0,
    max: 2_147_483_647,
    restart: false,
    about: "Bytes of log between index entries.",
  },
  "segment.index.bytes": {
    type: "bytes",
    default: 10_485_760,
    min: 24,
    max: 104_857_600,
    restart: false,
    about: "The active segment rolls when its offset or time index reaches this size.",
  },
  "delete.retention.ms": {
    type: "ms",
    default: 86_400_000,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: false,
    about: "How long a tombstone stays readable after it is first compacted.",
  },
  "min.compaction.lag.ms": {
    type: "ms",
    default: 0,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: false,
    about: "Records younger than this are not compacted.",
  },
  "max.compaction.lag.ms": {
    type: "ms",
    default: 9_007_199_254_740_991,
    min: 1,
    max: 9_007_199_254_740_991,
    restart: false,
    about: "A record this old triggers compaction whatever the dirty ratio; the active segment is rolled if needed.",
  },
  "min.cleanable.dirty.ratio": {
    type: "ratio",
    default: 0.5,
    min: 0,
    max: 1,
    restart: false,
    about: "Compaction starts when this fraction of a partition's closed segments, in bytes, is not yet compacted.",
  },
  "compression.type": {
    type: "choice",
    choices: ["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"],
    default: "producer",
    restart: false,
    about: "No effect: batches keep the producer's codec; the broker does not recompress them.",
  },
  "flush.ms": {
    type: "ms",
    default: 9_007_199_254_740_991,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: false,
    about:
      "With durability=replicated, an fsync starts this long after a write, or after 5 s if that is sooner. Acks do not wait for it.",
  },
  "flush.messages": {
    type: "count",
    default: 9_007_199_254_740_991,
    min: 1,
    max: 9_007_199_254_740_991,
    restart: false,
    about: "With durability=replicated, an fsync starts after this many records. Acks do not wait for it.",
  },
  "segment.jitter.ms": {
    type: "ms",
    default: 0,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: false,
    about: "Each segment rolls up to this much earlier than segment.ms, so that partitions do not all roll at once.",
  },
} as const;
coreTable satisfies Table;

export const topicConfigTable: typeof coreTable &
  typeof managedTopicConfigTable &
  typeof tieredTopicConfigTable &
  typeof pulsarTopicConfigTable &
  typeof throttledReplicasTable &
  typeof inertTopicConfigTable = {
  ...coreTable,
  ...managedTopicConfigTable,
  ...tieredTopicConfigTable,
  ...pulsarTopicConfigTable,
  ...throttledReplicasTable,
  ...inertTopicConfigTable,
};

export type TopicConfigKey = keyof typeof topicConfigTable;
export type TopicConfig = Values<typeof topicConfigTable>;

/**
 * Parses a topic's settings from text.
 * @returns the parsed values, or every problem at once: unknown keys and bad values.
 */
export function parseTopicConfig(
  texts: ReadonlyMap<string, string>,
): { values: Partial<TopicConfig> } | { problems: readonly string[] } {
  const values: Record<string, unknown> = {};
  const problems: string[] = [];
  for (const [key, text] of texts) {
    if (!Object.hasOwn(topicConfigTable, key)) {
      problems.push(
        `${JSON.stringify(key)} is not a topic configuration; valid keys are ${Object.keys({ ...coreTable, ...tieredTopicConfigTable, ...pulsarTopicConfigTable }).join(", ")}`,
      );
      continue;
    }
    const valueLengthMax = valueLengthMaxOf(key);
    if (text.length > valueLengthMax) {
      problems.push(`${key} has ${text.length} characters, the limit is ${valueLengthMax}`);
      continue;
    }
    const parsed = parseValue(key, topicConfigTable[key as TopicConfigKey], text);
    const problem = "problem" in parsed ? parsed.problem : inertValueProblem(key, parsed.value);
    if (problem !== undefined) problems.push(problem);
    else if ("value" in parsed) values[key] = parsed.value;
  }
  return problems.length > 0 ? { problems } : { values: values as Partial<TopicConfig> };
}
