// Reads first the partitions that did not fit into a connection's last Fetch response. A fetch
// session always lists its partitions in the same order, and so do some clients without one.

import type { FetchEntry, FetchResult } from "@varve/api";
import { partitionKey } from "@varve/model";
import type { ConnectionAddresses } from "../../handler.ts";

/**
 * The order in which to read the partitions that did not fit into earlier Fetch responses, by partition key. The
 * one that has waited longest has rank 0.
 */
type Ranks = ReadonlyMap<string, number>;

const skippedByConnection = new WeakMap<ConnectionAddresses, Ranks>();

/**
 * Reads a fetch's partitions, starting with the one that has waited longest.
 * @returns the results in the order of `entries`.
 */
export async function readFairly(
  connection: ConnectionAddresses,
  entries: readonly FetchEntry[],
  read: (entries: readonly FetchEntry[]) => Promise<readonly FetchResult[]>,
): Promise<readonly FetchResult[]> {
  const ranks = skippedByConnection.get(connection);
  const order = ranks && indexesByRank(entries, ranks);
  const orderedEntries = order?.map((index) => entries[index]!) ?? entries;
  const orderedResults = await read(orderedEntries);
  const skipped = ranksOfSkipped(orderedEntries, orderedResults);
  if (skipped === undefined) skippedByConnection.delete(connection);
  else skippedByConnection.set(connection, skipped);
  if (order === undefined) return orderedResults;
  const results = [...orderedResults];
  for (const [at, index] of order.entries()) results[index] = orderedResults[at]!;
  return results;
}

function indexesByRank(entries: readonly FetchEntry[], ranks: Ranks): number[] {
  const rankAt = entries.map(({ id }) => ranks.get(partitionKey(id)) ?? ranks.size);
  return [...entries.keys()].sort((one, other) => rankAt[one]! - rankAt[other]!);
}

function ranksOfSkipped(entries: readonly FetchEntry[], results: readonly FetchResult[]): Ranks | undefined {
  let ranks: Map<string, number> | undefined;
  for (let at = 0; at < entries.length; at += 1) {
    const { id, from } = entries[at]!;
    const result = results[at]!;
    if (result.kind !== "batches" || result.byteLength > 0 || from >= result.highWatermark) continue;
    ranks ??= new Map();
    ranks.set(partitionKey(id), ranks.size);
  }
  return ranks;
}
