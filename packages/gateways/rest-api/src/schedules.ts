// Schedules, as they are stored and described. All times are Unix milliseconds.

import { topicName } from "./names.ts";
import type { Field } from "./records.ts";
import { array, integer, nullable, object, type Static, text, unchecked } from "./schema.ts";

export const scheduleParams = object({
  schedule: text("The schedule's name.", { minLength: 1, maxLength: 200, examples: ["nightly"] }),
});

export const scheduleTimes = {
  cron: text("Five fields, six with seconds first, or a name such as @daily.", { examples: ["0 3 * * *"] }),
  timeZone: text("The IANA zone of `cron`. Default UTC.", { examples: ["Europe/Berlin"] }),
  everyMs: integer("Instead of `cron`: ticks are `startAt`, or else the Unix epoch, plus a multiple of this."),
  startAt: integer("No tick is earlier."),
  endAt: integer("No tick is later."),
};

const rules = {
  priority: integer("The job's priority in queues.", { minimum: -255, maximum: 255 }),
  expiresInMs: integer("No queue delivers the job from this long after its tick."),
  overlap: text(
    "While an earlier tick's job is unfinished: run the next too (default), skip it, or keep the latest waiting.",
    {
      enum: ["allow", "skip", "keepLast"],
    },
  ),
  limit: integer("The schedule finishes once it has written this many ticks."),
  missed: text("Which late ticks are written after an outage: none, the latest (default), or `catchUpMax`.", {
    enum: ["skip", "once", "all"],
  }),
  graceMs: integer("A tick is late after this long. Default 60000."),
  catchUpMax: integer('With `missed` "all", how many of the latest are written. Default 100.'),
};

const anyJson = (description: string) => unchecked<unknown>({ description });

const definition = object(
  {
    topic: topicName,
    record: object(
      { value: anyJson('Text, {"b64":…} for bytes, null, or other JSON, which is stored as JSON.') },
      { key: anyJson("Like `value`."), headers: anyJson("An object, or a list of pairs.") },
    ),
  },
  { ...scheduleTimes, ...rules },
);

export const scheduleDefinitionSchema = {
  ...definition,
  examples: [{ cron: "0 3 * * *", timeZone: "Europe/Berlin", topic: "orders", record: { value: "all" } }],
};

const field = unchecked<Field>({
  type: ["string", "object", "null"],
  description: 'Text, or {"b64":…} if the bytes are not UTF-8.',
});

export type ScheduleRow = Static<typeof scheduleSchema>;
export const scheduleSchema = object(
  {
    name: text(),
    topic: text(),
    record: object({
      key: field,
      value: field,
      headers: array(unchecked<readonly [string, Field]>({ type: "array", description: "A name and a value." })),
    }),
    owner: text("The user with whose permissions it writes."),
    state: text(undefined, { enum: ["active", "paused", "blocked", "finished"] }),
    problem: nullable(text("Why it cannot write, and what to do.")),
    nextTicksMs: array(integer(), "In a list, only the first."),
    runs: integer("Ticks written, without manual runs."),
    lastTickMs: nullable(integer()),
    missedTicks: integer("Ticks that will never be written."),
    lastMissedTickMs: nullable(integer()),
  },
  { ...scheduleTimes, ...rules },
);

export type ScheduleListing = Static<typeof scheduleListingSchema>;
export const scheduleListingSchema = object({
  schedules: array(scheduleSchema),
  next: nullable(text("Null on the last page.")),
});
