// Turns a broker's result for a topic into the one that the admin calls return.

import type { Outcome, TopicOutcome } from "@varve/api";

/** The metadata version is only for the client's cache. */
export function publicOutcome<T>({ metadataVersion: _, ...outcome }: TopicOutcome<T>): Outcome<T> {
  return outcome;
}
