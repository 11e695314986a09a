// Turns a broker's result for a topic into the one that the admin calls return.

import type { Outcome, TopicOutcome } from "@varve/api";

/** Drops the parts of a topic's result that only the client's cache needs. */
export function publicOutcome<T>({
  metadataVersion: _,
  recordLimits: _limits,
  ...outcome
}: TopicOutcome<T>): Outcome<T> {
  return outcome;
}
