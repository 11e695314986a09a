// Replays and diffs: their ranges, plans, progress and results.

import { groupId, partitionNumbers, position, topicName } from "./names.ts";
import { problemRef } from "./responses.ts";
import {
  anyOf,
  array,
  boolean,
  integer,
  nullable,
  number,
  object,
  type Static,
  text,
  textOr,
  unchecked,
} from "./schema.ts";

function bound(about: string, example: string) {
  const description = `${position.description} Offsets such as 0:17,2:40 select those partitions. An object names a group's committed offsets. ${about}`;
  return { ...textOr(object({ group: groupId })), description, examples: [example] };
}

const rangeOptions = {
  from: bound("Default: start.", "start"),
  until: bound("Exclusive. Default: end.", "end"),
  handledBy: {
    ...groupId,
    description: "Selects the records that this group handled between the times from and until.",
  },
  partitions: partitionNumbers,
  filter: text("A CEL expression, as for reading records."),
  skipExpired: boolean("Skips offsets that retention has deleted instead of failing."),
};

export type ReplayRange = Static<typeof replayRangeSchema>;
export const replayRangeSchema = object({ topic: topicName }, rangeOptions);

const positive = (description: string) => number(description, { minimum: 0.001, maximum: 1e9 });
const target = {
  ...object(
    {},
    {
      topic: { ...topicName, description: "Created like the source if it is missing.", examples: ["orders-copy"] },
      group: { ...groupId, description: "Handles the records again, with the later records of their keys." },
      newKeys: boolean("With a group: gives the selected records new idempotency keys."),
    },
  ),
  description: "Either a topic or a group.",
  examples: [{ topic: "orders-copy" }],
};

const required = { topic: topicName, to: target };
const requestOptions = {
  ...rangeOptions,
  rate: positive("At most this many records per second."),
  speed: positive("Reproduces the original timing, this many times faster."),
};

export type ReplayRequest = Static<typeof replayRequestSchema>;
export const replayRequestSchema = object(required, requestOptions);

export const replayPlanRequestSchema = object(required, {
  ...requestOptions,
  countMatches: boolean("Reads the whole range, to count the records that match."),
});

export type ReplayPlan = Static<typeof replayPlanSchema>;
export const replayPlanSchema = object(
  {
    id: text("Identifies the replay by its source, bounds, filter and target."),
    source: text(),
    target: text(),
    total: integer("Offsets in the range. A filter, compaction or transactions leave fewer records."),
    partitions: array(object({ partition: integer(), from: integer(), until: integer("Exclusive.") })),
    notes: array(text()),
    resolved: text("What else was fixed with the range. Pass it on unchanged."),
  },
  {
    filter: text(),
    fromMs: integer("The time that `from` stands for, if it is a time."),
    untilMs: integer("The time that `until` stands for, if it is a time."),
    matches: integer("With `countMatches`: the records that a run writes."),
    repeats: object({
      selected: integer("With a group: the selected records that it has finished."),
      later: integer("The later records of their keys, which it gets again too."),
    }),
  },
);

const plan = { ...replayPlanSchema, description: "A plan for this request. The run has exactly its range, or fails." };
export const replayStartSchema = object(required, { ...requestOptions, plan });

export const replayParams = object({ id: text("The replay's id.", { minLength: 1 }) });

export const replayResumeQuery = object({}, { skipExpired: rangeOptions.skipExpired });

export type ReplayRun = Static<typeof replayRunSchema>;
export const replayRunSchema = object(
  {
    id: text(),
    nodeId: integer("Only this node knows the replay."),
    spec: replayRequestSchema,
    plan: replayPlanSchema,
    state: text(undefined, { enum: ["running", "finished", "failed", "cancelled"] }),
    startedMs: integer(),
    endedMs: nullable(integer()),
    progress: object({
      total: integer("Offsets in the range. With a group: the records that it gets again."),
      remaining: integer(),
      written: integer(
        "Records that the target has acknowledged. If the run has ended and cannot resume, it may hold more.",
      ),
      bytes: integer(),
      filtered: integer(),
      expired: integer(),
      timeLeftMs: nullable(integer()),
    }),
    warning: nullable(text("The filter could not evaluate some records.")),
    error: anyOf(problemRef, unchecked<null>({ type: "null" })),
  },
  {
    canResume: boolean("The replay into a topic is unfinished, and the target has exactly the records in `written`."),
    nextOffsets: array(integer(), "With a topic as target: where each partition of the plan continues."),
    warnings: array(text(), "Why the target may be incomplete. Those on compaction appear when the replay finishes."),
  },
);

export type DiffPlace = Static<typeof location>;
const location = nullable(object({ partition: integer(), offset: integer() }));

export type Diff = Static<typeof diffSchema>;
export const diffSchema = object({
  equal: boolean(),
  sourceRecords: integer(),
  targetRecords: integer(),
  missing: integer("Only in the source."),
  extra: integer("Only in the target."),
  changed: integer("Same key, other content."),
  reordered: integer(),
  orderChecked: boolean("False if the partition counts differ."),
  differences: array(
    object(
      {
        kind: text(undefined, { enum: ["missing", "extra", "changed", "reordered"] }),
        key: nullable(text("The first 64 bytes.")),
        source: location,
        target: location,
      },
      {
        decodedKey: text("The start of the key as JSON, if it has a registered schema."),
        fields: array(
          object({ path: text(), source: nullable(text()), target: nullable(text()) }),
          "The first fields that differ in values with a registered schema, each side as JSON.",
        ),
      },
    ),
  ),
  notes: array(text()),
});
