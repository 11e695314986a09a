// Validation shared by produce and fetch requests that needs no topic metadata.

import type { Failure, PartitionId } from "@varve/model";

export function invalid(message: string): Failure {
  return { code: "INVALID_REQUEST", message };
}

/** Returns a failure if a partition occurs twice. */
export function repeatedPartition(entries: readonly { readonly id: PartitionId }[]): Failure | undefined {
  if (entries.length < 2) return undefined;
  const seen = new Set<string>();
  for (const { id } of entries) {
    const key = `${id.topicId}-${id.partition}`;
    if (seen.has(key)) return invalid(`partition ${key} is named twice`);
    seen.add(key);
  }
  return undefined;
}
