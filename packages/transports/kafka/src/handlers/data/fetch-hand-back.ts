// Sends a consumer back to the leader. kafkajs, librdkafka before 2.1 and Java before KAFKA-14379 keep
// their preferred replica for five minutes despite errors, but follow a redirect from any broker.

import type { FetchEntry, FetchResult } from "@varve/api";
import { getOrInsert, type Offset, partitionKey } from "@varve/model";
import type { ConnectionAddresses, RequestContext } from "../../handler.ts";
import { failedRedirectMsMax, preferredReplicaMsMax } from "../../limits.ts";

/**
 * The highest Fetch version of the clients that stay with a preferred replica after an error. Later ones return to
 * the leader.
 */
export const oldClientVersionMax = 13;
const unknownOffset = -1 as Offset;
const noRecords = { highWatermark: unknownOffset, logStart: unknownOffset, chunks: [], byteLength: 0 } as const;

/**
 * For each connection and partition key, the time until which the client may have this broker as its preferred
 * read replica.
 */
const preferencesByConnection = new WeakMap<ConnectionAddresses, Map<string, number>>();

/**
 * Replaces errors with redirects to the leader, if the client may be bound to this broker: it has read
 * from it as a follower, was redirected by it, or has come back after an error. Other clients get the
 * error, because a redirect would bind them to a leader that may fail.
 */
export function handBack(
  { connection, clock, version }: RequestContext,
  entries: readonly FetchEntry[],
  results: readonly FetchResult[],
): readonly FetchResult[] {
  if (version > oldClientVersionMax) return results;
  const preferences = getOrInsert(preferencesByConnection, connection, () => new Map<string, number>());
  const nowMs = clock.monotonicMs();
  for (const [key, untilMs] of preferences) if (untilMs <= nowMs) preferences.delete(key);
  const keyAt = (at: number) => partitionKey(entries[at]!.id);
  // All partitions or none: kafkajs discards a response that has any error.
  const isBound = results.some(
    (result, at) => result.kind === "failed" && result.leader !== undefined && preferences.has(keyAt(at)),
  );
  return results.map((result, at) => {
    if (result.kind === "batches") {
      if (result.isFromFollower || result.preferredReplica !== undefined)
        preferences.set(keyAt(at), nowMs + preferredReplicaMsMax);
      return result;
    }
    if (result.leader === undefined) return result;
    if (!isBound) {
      preferences.set(keyAt(at), nowMs + failedRedirectMsMax);
      return result;
    }
    // The next response is an error again, so the client backs off if two brokers name each other.
    preferences.delete(keyAt(at));
    return { kind: "batches", ...noRecords, preferredReplica: result.leader };
  });
}
