// Topics and their partitions.

import { pipelineTopicSchema } from "./pipelines.ts";
import { array, boolean, integer, nullable, object, type Static, text } from "./schema.ts";

const sizes = {
  bytes: nullable(integer("One copy of the records, as stored. Null if no replica of some partition responded.")),
  diskBytes: nullable(integer("The copies on all brokers that responded.")),
};

const remoteBytes = nullable(
  integer("In the object store; `bytes` is then the local part. Null unless it is tiered and its leaders responded."),
);

const details = {
  records: nullable(integer("Offsets in use. With compaction or transactions, an upper bound on the records.")),
  ...sizes,
  remoteBytes,
  cleanupPolicy: nullable(text("This and retentionMs are null without the describe-configs permission.")),
  retentionMs: nullable(integer("-1 for no limit.")),
  health: nullable(text("That of the worst partition.", { enum: ["healthy", "under-replicated", "offline", null] })),
};

export type TopicOrder = Static<typeof topicOrder>;
export const topicOrder = text(undefined, {
  enum: ["name", "partitions", "replicas", "records", "bytes", "policy", "health"],
  default: "name",
});

export type TopicRow = Static<typeof topicRowSchema>;
export const topicRowSchema = object(
  {
    name: text(),
    topicId: text(),
    partitionCount: integer(),
    replicationFactor: integer(),
  },
  { ...details, pipeline: pipelineTopicSchema },
);

const nodeIds = array(integer());

export const pendingEndSchema = object({
  highWatermark: integer("Present while too few replicas are in sync to tell the end. Records below this can be read."),
  logEnd: integer("Records below this may have been acknowledged."),
  minInSync: integer(),
  awaitedBrokers: array(integer(), "Their replicas are out of sync."),
});

export type Partition = Topic["partitions"][number];
export type Topic = Static<typeof topicSchema>;
export const topicSchema = object(
  {
    name: text(),
    topicId: text(),
    ...sizes,
    remoteBytes,
    partitions: array(
      object(
        {
          partition: integer(),
          leader: nullable(integer()),
          leaderEpoch: integer(),
          replicas: nodeIds,
          inSyncReplicas: nodeIds,
          targetReplicas: array(integer(), "The target of a reassignment in progress."),
          startOffset: nullable(integer("Null if the leader did not respond.")),
          endOffset: nullable(integer("The high watermark. Null if the leader did not respond.")),
          bytes: sizes.bytes,
          remoteBytes,
        },
        { pendingEnd: pendingEndSchema },
      ),
    ),
  },
  { pipeline: pipelineTopicSchema },
);

export type TopicConsumers = Static<typeof topicConsumersSchema>;
export const topicConsumersSchema = object({
  groups: array(
    object({
      groupId: text(),
      state: text(undefined, { enum: ["empty", "reconciling", "stable"] }),
      memberCount: integer(),
      lag: integer("In this topic."),
    }),
  ),
  queues: array(
    object({ groupId: text(), memberCount: integer(), depth: nullable(integer("Unfinished jobs in this topic.")) }),
  ),
  unchecked: integer("Groups and queues that could not be checked in time, and may read the topic too."),
});

export type DeletedRecords = Static<typeof deletedRecordsSchema>;
export const deletedRecordsSchema = object({
  applied: boolean(),
  partitions: array(
    object({
      partition: integer(),
      startOffset: integer("Before the deletion."),
      endOffset: integer(),
      offset: integer("The start offset after the deletion."),
    }),
  ),
});
