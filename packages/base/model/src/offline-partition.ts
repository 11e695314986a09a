// Describes a partition that has no leader.

import { nodeOfBroker } from "./extra-brokers.ts";
import type { NodeId } from "./ids.ts";

/** Explains why a report lacks this partition's offsets, and says which nodes to start. */
export function offlinePartitionNote(topic: string, partition: number, replicas: readonly NodeId[]): string {
  const nodes = replicas.map((id) => `node ${nodeOfBroker(id)}`).join(" and ");
  return `${topic}-${partition} has no leader, so its offsets are unknown; start ${nodes}, or see \`varve cluster health\` if no node is down`;
}
