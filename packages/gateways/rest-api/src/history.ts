// The last hour of rates and backlogs, as the responding node has sampled them.

import { array, integer, nullable, number, object, type Static } from "./schema.ts";

const rateFields = {
  producedRecords: nullable(number()),
  producedBytes: nullable(number()),
  fetchedBytes: nullable(number()),
  acceptedJobs: nullable(number()),
  failedJobs: nullable(number("Deliveries that were released or rejected, or whose lock expired.")),
  deadLetteredJobs: nullable(number("Also those that were dropped for lack of a dead-letter topic.")),
};
export type Rates = { readonly [Name in keyof typeof rateFields]: number | null };
export const rateNames = Object.keys(rateFields) as readonly (keyof Rates)[];

const nowMs = integer("The node's Unix time, for a caller whose clock differs.");

export type RateHistory = Static<typeof rateHistorySchema>;
export const rateHistorySchema = object({
  nowMs,
  samples: array(
    object({ timeMs: integer(), ...rateFields }),
    "Oldest first, per second since the previous sample. Null if a broker stopped, started or did not respond.",
  ),
});

export type BacklogHistory = Static<typeof backlogHistorySchema>;
export const backlogHistorySchema = object({
  nowMs,
  samples: array(
    object({ timeMs: integer(), size: nullable(integer()) }),
    "Oldest first, summed over the topics that the caller may see. Null if a part was unknown.",
  ),
});

export type QueueHistory = Static<typeof queueHistorySchema>;
export const queueHistorySchema = object({
  nowMs,
  samples: array(
    object({
      timeMs: integer(),
      size: nullable(integer()),
      acceptedJobs: nullable(number("Per second.")),
      failedJobs: nullable(number("Deliveries per second that were released or rejected, or whose lock expired.")),
    }),
    "Oldest first, summed over the topics that the caller may see. Null if a part was unknown.",
  ),
});
