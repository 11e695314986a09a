// Validation shared by produce and fetch requests that needs no topic metadata.

import { type Failure, type PartitionId, partitionKey, SeenPartitions } from "@varve/model";

export function invalid(message: string): Failure {
  return { code: "INVALID_REQUEST", message };
}

/** Returns a failure if a partition occurs twice. */
export function repeatedPartition(entries: readonly { readonly id: PartitionId }[]): Failure | undefined {
  if (entries.length < 2) return undefined;
  const seen = new SeenPartitions();
  for (const { id } of entries) if (!seen.add(id)) return invalid(`partition ${partitionKey(id)} is named twice`);
  return undefined;
}
