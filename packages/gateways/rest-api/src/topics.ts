// Topics and their partitions.

import { array, integer, nullable, object, type Static, text } from "./schema.ts";

export type TopicRow = Static<typeof topicRowSchema>;
export const topicRowSchema = object({
  name: text(),
  topicId: text(),
  partitionCount: integer(),
  replicationFactor: integer(),
});

const nodeIds = array(integer());

export type Partition = Topic["partitions"][number];
export type Topic = Static<typeof topicSchema>;
export const topicSchema = object({
  name: text(),
  topicId: text(),
  partitions: array(
    object({
      partition: integer(),
      leader: nullable(integer()),
      leaderEpoch: integer(),
      replicas: nodeIds,
      inSyncReplicas: nodeIds,
      targetReplicas: array(integer(), "The target of a reassignment in progress."),
      startOffset: nullable(integer("Null if the leader did not respond.")),
      endOffset: nullable(integer("The high watermark. Null if the leader did not respond.")),
    }),
  ),
});
