// What the members of a group, or the workers of a queue, report to be stuck on.

import { array, boolean, integer, object, type Static, text } from "./schema.ts";

export type Wait = Static<typeof waitSchema>;
const waitSchema = object(
  {
    kind: text("group, queue, pipeline or sink."),
    name: text("The id of the group or queue."),
    topics: array(text(), "The topics that `lastError` may quote."),
    waitedMs: integer(),
    lastError: text("With its causes. Empty if the caller may not read the topic."),
    canSkip: boolean("Whether `varve group skip` can skip the record."),
  },
  { topic: text(), partition: integer(), offset: integer() },
);

export const waitsSchema = array(waitSchema, "What its clients are stuck on, the oldest first. Absent if nothing.");
