// Consumer groups: their members, their lag, and the result of a seek.

import { figureAge } from "./lists.ts";
import { pipelineStatusSchema, pipelineSummarySchema } from "./pipelines.ts";
import { array, boolean, integer, nullable, object, type Static, text } from "./schema.ts";
import { pendingEndSchema } from "./topics.ts";
import { waitsSchema } from "./waits.ts";

const groupState = text(undefined, { enum: ["empty", "reconciling", "stable"] });

const deadLetterTopic = text("Where the group's `run` or pipeline writes dead letters.");

export type GroupLetters = Static<typeof groupLettersSchema>;
export const groupLettersSchema = object({
  groupId: text(),
  deadLetterTopic,
  count: integer("Dead letters that are neither redriven nor discarded."),
  isExact: boolean("False if `count` is an upper bound."),
});

export type GroupRow = Static<typeof groupRowSchema>;
export const groupRowSchema = object(
  {
    groupId: text(),
    state: groupState,
    memberCount: integer(),
    lag: nullable(integer("Over the topics that the caller may see. Null if it could not be measured.")),
    topics: array(text()),
  },
  { ...figureAge, pipeline: pipelineSummarySchema, deadLetterTopic },
);

export type Assignment = Static<ReturnType<typeof assignment>>;
const assignment = (description: string) => array(object({ topic: text(), partitions: array(integer()) }), description);

export type Group = Static<typeof groupSchema>;
export const groupSchema = object(
  {
    groupId: text(),
    state: groupState,
    groupEpoch: integer(),
    assignor: text(),
    protocol: text("classic is Kafka's JoinGroup protocol.", { enum: ["consumer", "classic"] }),
    members: array(
      object({
        memberId: text(),
        clientId: text(),
        clientHost: nullable(text("Null if the coordinator does not know it.")),
        instanceId: nullable(text("Set for a static member.")),
        topics: array(text()),
        topicPattern: nullable(text()),
        assigned: assignment("What the member owns."),
        revoking: assignment("What it has yet to give up."),
        target: assignment("What it will own after the rebalance."),
      }),
    ),
    rebalances: array(
      object({ groupEpoch: integer(), timeMs: integer(), cause: text(), detail: text(), movedPartitions: integer() }),
      "The most recent ones, oldest first.",
    ),
    history: array(
      object({
        timeMs: integer(),
        cause: text("join, leave, seek, or the start that stored the group's first offsets."),
        offsets: array(object({ topic: text(), partition: integer(), offset: integer() }, { before: integer() })),
      }),
      "The last 20 events, oldest first, each with the offsets after it. A seek lists those that it moved.",
    ),
    notes: array(text(), "What a rebalance waits for, and how to avoid the ones above."),
  },
  { pipeline: pipelineStatusSchema, deadLetterTopic, waits: waitsSchema },
);

export type GroupLag = Static<typeof groupLagSchema>;
export const groupLagSchema = object({
  groupId: text(),
  state: groupState,
  lag: integer(),
  partitions: array(
    object(
      {
        topic: text(),
        partition: integer(),
        startOffset: integer(),
        endOffset: integer(),
        committed: nullable(integer()),
        lag: integer("With compaction or transactions, an upper bound on the number of records."),
        memberId: nullable(text("The owner.")),
      },
      { pendingEnd: pendingEndSchema },
    ),
  ),
  notes: array(
    text(),
    "Why the lag cannot shrink: too few replicas in sync, an open transaction, or a coordinator that cannot write.",
  ),
});

export type SeekResult = Static<typeof seekResultSchema>;
export const seekResultSchema = object(
  {
    groupId: text(),
    applied: boolean(),
    isNewGroup: boolean(),
    memberCount: integer(),
    partitions: array(
      object({
        topic: text(),
        partition: integer(),
        startOffset: integer(),
        endOffset: integer(),
        committed: nullable(integer("Before the seek.")),
        requested: integer(),
        offset: integer("After the seek: `requested`, kept within the log."),
        rereads: integer("Finished offsets that the group will read again."),
        skips: integer("Unfinished offsets that it will never read."),
      }),
    ),
  },
  { warnings: array(text("On records that the seek repeats or skips unexpectedly, and on a repair that it ends.")) },
);
