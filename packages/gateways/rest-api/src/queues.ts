// Queues and their jobs, as an operator sees them.

import { figureAge } from "./lists.ts";
import { topicName } from "./names.ts";
import { recordRef } from "./records.ts";
import { array, boolean, integer, nullable, object, type Static, text, unchecked } from "./schema.ts";
import { waitsSchema } from "./waits.ts";

const figures = {
  depth: nullable(integer("Unfinished jobs. Null if unknown.")),
  locked: nullable(integer("Jobs that are locked for a worker. Null if unknown.")),
  delayed: nullable(integer("Jobs that wait for a delay or a backoff. Null if unknown.")),
  oldestAgeMs: nullable(integer("How long the oldest unfinished job has been due. Null if unknown.")),
};
const summary = {
  groupId: text(),
  memberCount: integer("Workers that send heartbeats, which workers over HTTP do not."),
  topics: array(text()),
  deadLetterTopic: nullable(text()),
  ...figures,
  isPaused: boolean(),
  hasNamedJobs: boolean("Whether it is a queue object's, which dead-letters a job without the header varve.job.name."),
  deadLetters: nullable(integer("Dead letters that are neither redriven nor discarded. Null if unknown.")),
  isDeadLettersExact: boolean("If false, deadLetters is an upper bound."),
  problemCount: integer("How many problems hold up its jobs."),
  accepted: nullable(integer("Jobs accepted since the queue began. Null if unknown.")),
  failed: nullable(integer("Deliveries that have failed since the queue began. Null if unknown.")),
};

export type QueueRow = Static<typeof queueRowSchema>;
export const queueRowSchema = object(summary, figureAge);

const total = (what: string) => integer(`${what} Counted since the queue began, in the partitions that responded.`);

export type Queue = Static<typeof queueSchema>;
export const queueSchema = object(
  {
    ...summary,
    deadLettered: total("Jobs that were dead-lettered."),
    dropped: total("Failed jobs that had no dead-letter topic to go to."),
    removed: total("Unfinished jobs whose records were deleted, compacted or lost."),
    cancelled: total("Jobs that were cancelled."),
    purged: total("Jobs deleted by a purge with states."),
    expired: total("Jobs that expired."),
    deduplicated: total("Jobs skipped because another job had their id."),
    filtered: total("Jobs skipped by the queue's filter."),
    rateLimit: nullable(object({ jobs: integer(), intervalMs: integer() })),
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
  },
  { waits: waitsSchema },
);

export const deadLetterTopicName = {
  ...topicName,
  description: "For a consumer group, unless it is dlq.<group> or an earlier redrive has named it.",
};
export const restartField = boolean("Makes a dead letter's job run all its steps again. By default it continues.");
export const offsetNumber = integer(undefined, { minimum: 0, maximum: Number.MAX_SAFE_INTEGER });

export const jobStates = ["ready", "locked", "delayed", "blocked", "dead"] as const;
export const jobPositionSchema = object({ topic: text(), partition: integer(), offset: integer() });

export type Job = Static<typeof jobSchema>;
export const jobSchema = object(
  {
    state: text(
      "blocked waits for its key, its children or a job with its deduplication id; dead waits for its dead letter to be stored.",
      {
        enum: [...jobStates, "dead-lettered"],
      },
    ),
    deliveryCount: integer(),
    dueTimeMs: nullable(integer("When a delayed job is due.")),
    error: nullable(text("Why the last delivery failed. For an unfinished job, while its leader remembers that.")),
    stack: nullable(text("A dead letter's error with its name, stack and causes.")),
    origin: nullable({ ...jobPositionSchema, description: "Where a dead letter's job was." }),
    id: nullable(text()),
    priority: integer(),
    expiresAtMs: nullable(integer()),
    record: recordRef,
  },
  { name: text("The name that a queue object gave it.") },
);

export type FinishedJob = Static<typeof finishedJobSchema>;
export const finishedJobSchema = object({
  state: text("How it ended, as in a job's status."),
  name: nullable(text()),
  id: nullable(text()),
  deliveryCount: integer(),
  endTimeMs: integer(),
  durationMs: nullable(integer("Of its last attempt.")),
  record: recordRef,
});

export type FlowJob = Static<typeof flowJobSchema>;
export const flowJobSchema = object({
  name: nullable(text()),
  position: { ...jobPositionSchema, description: "Where it was added." },
  parent: nullable(integer("An index into the list. Null for the root.")),
  state: text("As in a job's status."),
  error: nullable(text()),
});

export type JobPage = Static<typeof jobPageSchema>;
export const jobPageSchema = object({ next: nullable(text("Null on the last page.")), jobs: array(jobSchema) });

export type JobStep = Static<typeof jobStepSchema>;
export const jobStepSchema = object(
  {
    kind: text("A wait is for an event. An event has arrived, but no wait has taken it.", {
      enum: ["step", "sleep", "wait", "event"],
    }),
    name: text(),
    state: text("An abandoned one was waiting or retrying when its job ended for good.", {
      enum: ["done", "retrying", "failed", "waiting", "timedOut", "abandoned", "pending"],
    }),
    startTimeMs: integer("When the sleep, the wait or the step's last attempt began, or the event was sent."),
  },
  {
    endTimeMs: integer(),
    dueTimeMs: integer("When a sleep ends, a wait times out, or a step is retried."),
    event: text("The event that a wait is for."),
    attempts: integer(),
    result: unchecked<unknown>({ description: "A step's result, or an event's data. Bytes are {\"b64\":…}." }),
    isResultOmitted: boolean("Set if the result did not fit the 1 MiB that a response has for those of all steps."),
    error: text("The message of a step's last error."),
  },
);

export type JobStatus = Static<typeof jobStatusSchema>;
export const jobStatusSchema = object(
  {
    state: text(
      "That of an unfinished job, or how it ended: accepted, deadLettered, dropped, cancelled, purged, expired, deduplicated, filtered, removed, or finished if that was not kept. unknown if there is no such job.",
    ),
    isFinished: boolean(),
    position: nullable(jobPositionSchema),
    deliveryCount: integer(),
    dueTimeMs: nullable(integer()),
    expiresAtMs: nullable(integer()),
    priority: nullable(integer()),
    progress: unchecked<unknown>({ description: "The last value that a handler reported, or null." }),
    endTimeMs: nullable(integer()),
    error: nullable(text("Why the last delivery failed.")),
    result: unchecked<unknown>({ description: 'What the handler returned, with keepResult. Bytes are {"b64":…}.' }),
    resultError: nullable(text("Why an accepted job has no result.")),
    duplicateOf: nullable({ ...jobPositionSchema, description: "The job that ran in place of a deduplicated one." }),
    job: nullable({ ...jobSchema, description: "While the job is unfinished or an outstanding dead letter." }),
  },
  {
    steps: array(jobStepSchema, "Its steps in the order in which they began, and then its pending events, if any."),
    log: array(text(), "The lines that its handlers logged, if any."),
    awaitedPartition: integer("The other partition that holds a blocked job's key, which moved when the topic grew."),
  },
);

export type DeadLetterErrors = Static<typeof deadLetterErrorsSchema>;
export const deadLetterErrorsSchema = object({
  errors: array(
    object({
      error: text("It has an ellipsis where the letters differ in a number or an id."),
      lastTimeMs: integer(),
      letters: array(object({ partition: integer(), offset: integer() })),
    }),
    "The most frequent first.",
  ),
  isComplete: boolean("If false, more dead letters follow those that were grouped."),
});

export type DeadLetterCount = Static<typeof deadLetterCountSchema>;
export const deadLetterCountSchema = object({
  count: integer("Dead letters that are neither redriven nor discarded."),
  isExact: boolean("If false, the count is an upper bound."),
});

export type JobChange = Static<typeof jobChangeSchema>;
export const jobChangeSchema = object({
  changed: boolean(),
  outcome: text("What was done, or else the job's state.", {
    enum: ["cancelled", "promoted", "redriven", "discarded", ...jobStates, "dead-lettered", "finished", "unknown"],
  }),
});

export type Discard = Static<typeof discardSchema>;
export const discardSchema = object({
  deadLetterTopic: text(),
  discarded: integer(),
  more: boolean("The limit stopped the request. The next one continues there."),
});

export type Redrive = Static<typeof redriveSchema>;
export const redriveSchema = object(
  {
    deadLetterTopic: text(),
    redriven: integer(),
    skipped: integer("Dead letters of other queues in the same topic."),
    orphans: integer(),
    more: boolean("The limit stopped the redrive. The next one continues there."),
  },
  {
    maybeOutdated: integer("The redriven jobs that had a deduplication id, and so may run after a newer job with it."),
  },
);
