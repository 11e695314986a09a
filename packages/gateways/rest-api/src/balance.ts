// The plan and the progress of a balance or decommission.

import { array, boolean, integer, nullable, object, type Static, text } from "./schema.ts";

export const throttleSchema = integer("What each broker may send, and receive, for the moves; 0 for no limit.", {
  minimum: 0,
  maximum: Number.MAX_SAFE_INTEGER,
});
const load = object({ replicas: integer(), leaders: integer("Preferred leaderships."), bytes: integer() });

export type BalancePreview = Static<typeof balancePreviewSchema>;
export const balancePreviewSchema = object({
  planId: nullable(integer("Null if no plan was started.")),
  moves: integer("Replicas to copy."),
  bytes: integer(),
  leaderChanges: integer(),
  brokers: array(object({ brokerId: integer(), before: load, after: load })),
  changes: array(
    object({
      topic: text(),
      partition: integer(),
      before: array(integer()),
      after: array(integer()),
      bytes: integer(),
    }),
    "Up to 1,000, of the topics that the caller may see.",
  ),
});

export type BalanceStatus = Static<typeof balanceStatusSchema>;
export const balanceStatusSchema = object({
  planId: integer(),
  goal: text(undefined, { enum: ["balance", "decommission"] }),
  state: text(undefined, { enum: ["running", "done", "cancelled"] }),
  isAutomatic: boolean(),
  leaving: array(integer(), "The brokers that it empties."),
  throttleBytesPerSecond: throttleSchema,
  startedMs: integer(),
  movesDone: integer(),
  movesRunning: integer(),
  movesTotal: integer(),
  bytesDone: integer(),
  bytesTotal: integer(),
  obstacles: array(text(), "What holds moves back."),
  stalledMs: integer("Time without progress."),
});
