// Says why a node is not safe to stop, by the rules of `/stopz` (the server's stop-risks.ts), from
// what the admin API shows. A partition or quorum without a spare member needs all its other members.

import type { ClusterHealth, Varve } from "@varve/client";
import { nodeOfBroker } from "@varve/model";
import { inChunks } from "../../queries/in-chunks.ts";
import type { TopicPartitionDescription } from "../../queries/list-partitions.ts";

const concurrentLookups = 50;

/**
 * Lists the reasons why a node is not safe to stop; empty if it is.
 * @param partitions all partitions of the cluster.
 * @throws {ClusterError} if the health or a topic's config cannot be read.
 */
export async function stopObstacles(
  { admin }: Varve,
  nodeId: number,
  partitions: readonly TopicPartitionDescription[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const health = await admin.describeHealth({ signal });
  const isLocal = (id: number) => nodeOfBroker(id) === nodeOfBroker(nodeId);
  const running = new Set(health.brokers.filter(({ isFenced }) => !isFenced).map(({ id }) => id));
  // The admin API does not say which replicas a move is adding, so they count as members. That
  // errs towards a warning, and only while the move runs.
  const incomplete = partitions
    .filter(({ replicas }) => replicas.some(isLocal))
    .map(({ topic, replicas, inSyncReplicas }) => {
      const others = replicas.filter((id) => !isLocal(id));
      const missing = others.filter((id) => !running.has(id) || !inSyncReplicas.includes(id));
      return { topic, missing, remaining: others.length - missing.length };
    })
    .filter(({ missing }) => missing.length > 0);
  const minInSyncOf = async (topic: string): Promise<[string, number]> => {
    const config = new Map((await admin.describeConfigs(topic, { signal })).map(({ key, value }) => [key, value]));
    // No follower can rejoin until a restore ends, and its source is still in the bucket.
    return [topic, config.get("remote.storage.restore") === "true" ? 0 : Number(config.get("min.insync.replicas"))];
  };
  const topics = [...new Set(incomplete.map(({ topic }) => topic))];
  const minInSync = new Map(await inChunks(topics, concurrentLookups, (chunk) => Promise.all(chunk.map(minInSyncOf))));
  const atRisk = incomplete.filter(({ topic, remaining }) => remaining < minInSync.get(topic)!);
  return [...replicationObstacle(health, atRisk), ...quorumObstacle(health, nodeOfBroker(nodeId))];
}

function replicationObstacle(
  { brokers }: ClusterHealth,
  atRisk: readonly { readonly missing: readonly number[] }[],
): readonly string[] {
  if (atRisk.length === 0) return [];
  const missing = [...new Set(atRisk.flatMap(({ missing }) => missing))].sort((a, b) => a - b);
  const demoted = missing.filter((id) => brokers.some((broker) => broker.id === id && broker.demotedFor !== undefined));
  const partitions = atRisk.length === 1 ? "1 partition" : `${atRisk.length} partitions`;
  const demotions = demoted.length > 0 ? `; demoted: ${demoted.join(", ")}` : "";
  return [`${partitions} would be below min.insync.replicas (out of sync or down: ${missing.join(", ")}${demotions})`];
}

function quorumObstacle({ controllers }: ClusterHealth, nodeId: number): readonly string[] {
  const others = controllers.filter(({ id }) => id !== nodeId);
  const down = others.filter(({ isUp }) => !isUp).map(({ id }) => id);
  const needed = Math.min(Math.floor(controllers.length / 2) + 1, others.length);
  if (others.length - down.length >= needed) return [];
  return [`the ${controllers.length} controllers would have no majority (down: ${down.join(", ")})`];
}
