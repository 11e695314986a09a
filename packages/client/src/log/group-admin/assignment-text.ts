// Formats partitions for tables and messages.

import type { AssignedTopic } from "@varve/api";

/** Formats assigned partitions as `orders[0-2,5] refunds[1]`, or `-` for none. */
export function assignmentText(topics: readonly AssignedTopic[]): string {
  return (
    topics.map(({ topicName, partitions }) => `${topicName || "(deleted)"}[${ranges(partitions)}]`).join(" ") || "-"
  );
}

function ranges(partitions: readonly number[]): string {
  const runs: { first: number; last: number }[] = [];
  for (const partition of partitions.toSorted((a, b) => a - b)) {
    const run = runs.at(-1);
    if (run?.last === partition - 1) run.last = partition;
    else runs.push({ first: partition, last: partition });
  }
  return runs.map(({ first, last }) => (first === last ? first : `${first}-${last}`)).join(",");
}
