// Turns a broker's result for a topic into the one that the admin calls return.

import type { Outcome, TopicOutcome } from "@varve/api";

/** Drops the metadata version from a topic's result, since only the client's cache needs it. */
export function publicOutcome<T>({ metadataVersion: _, ...outcome }: TopicOutcome<T>): Outcome<T> {
  return outcome;
}
