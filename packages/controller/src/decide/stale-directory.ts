// Recognizes a data directory that was replaced by an older copy of itself. Compare the previous
// broker epoch of KIP-966.

import type { BrokerRegistration } from "@varve/api";
import type { BrokerImage } from "@varve/metadata";
import { ClusterError } from "@varve/model";

/**
 * Whether a broker's data directory was replaced by an older copy of itself. Each start on a directory has a
 * number and a random salt (a generation). An older copy has not reached the number that last registered, or
 * reached it with another salt. A gap in its history proves nothing.
 * @throws {ClusterError} STALE_BROKER_EPOCH until the broker confirms. A delayed request from a dead incarnation
 * looks just as old, but only a running broker can send the confirmation.
 */
export function isStaleDirectory(before: BrokerImage | undefined, registration: BrokerRegistration): boolean {
  const { brokerId, directoryId, generations = [], confirmsStale = false } = registration;
  const registered = before?.directoryId === directoryId ? before.generation : undefined;
  const current = generations.at(-1);
  if (registered === undefined || current === undefined) return false;
  const isStale =
    current.number < registered.number ||
    generations.some(({ number, salt }) => number === registered.number && salt !== registered.salt);
  if (isStale && !confirmsStale) {
    throw new ClusterError(
      "STALE_BROKER_EPOCH",
      `broker ${brokerId} last registered in generation ${registered.number}, which this data directory did not go through`,
    );
  }
  return isStale;
}
