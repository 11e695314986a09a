// Queues and their jobs, as an operator sees them.

import { recordRef } from "./records.ts";
import { array, boolean, integer, nullable, object, type Static, text } from "./schema.ts";

const figures = {
  depth: nullable(integer("Unfinished jobs. This and the next three are null if they are unknown.")),
  locked: nullable(integer()),
  delayed: nullable(integer()),
  oldestAgeMs: nullable(integer("How long the oldest unfinished job has been due.")),
};
const summary = {
  groupId: text(),
  memberCount: integer("Workers that send heartbeats, which workers over HTTP do not."),
  topics: array(text()),
  deadLetterTopic: nullable(text()),
  ...figures,
};

export type QueueRow = Static<typeof queueRowSchema>;
export const queueRowSchema = object(summary);

export type Queue = Static<typeof queueSchema>;
export const queueSchema = object({
  ...summary,
  deadLettered: integer("This and the next two count jobs since the queue began, in the partitions that gave figures."),
  dropped: integer("Failed jobs that had no dead-letter topic to go to."),
  removed: integer("Unfinished jobs whose records were deleted, compacted or lost."),
  problems: array(object({ kind: text(), what: text(), next: text("What to do about it.") })),
  members: array(object({ memberId: text(), clientId: text(), clientHost: text(), topics: array(text()) })),
  partitions: array(
    object({
      topic: text(),
      partition: integer(),
      startOffset: nullable(integer("Every job below it is finished.")),
      ...figures,
      error: nullable(text("Why the leader gave no figures.")),
    }),
  ),
});

export type Job = Static<typeof jobSchema>;
export const jobSchema = object({
  state: text("blocked waits for an earlier job with its key; dead waits for its dead letter to be stored.", {
    enum: ["ready", "locked", "delayed", "blocked", "dead", "dead-lettered"],
  }),
  deliveryCount: integer(),
  dueTimeMs: nullable(integer("When a delayed job is due.")),
  error: nullable(text("Why a dead letter's last delivery failed.")),
  record: recordRef,
});

export type Redrive = Static<typeof redriveSchema>;
export const redriveSchema = object({
  deadLetterTopic: text(),
  redriven: integer(),
  skipped: integer("Dead letters of other queues in the same topic."),
  orphans: integer(),
  more: boolean("The limit stopped the redrive. The next one continues there."),
});
