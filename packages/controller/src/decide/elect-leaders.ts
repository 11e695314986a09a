// Runs preferred and unclean leader elections on request.

import type { ElectionKind, Outcome } from "@varve/api";
import type { MetadataImage, MetadataRecord } from "@varve/metadata";
import { ClusterError, type NodeId, type PartitionId } from "@varve/model";
import type { Decision } from "./decision.ts";
import { decideEach, type FoundPartition } from "./each-partition.ts";
import { changedPartition, rulesFor } from "./partition-change.ts";

export type ElectedLeader = Outcome<{ readonly id: PartitionId; readonly leader: NodeId }>;

/**
 * Runs preferred or unclean leader elections. Per-partition errors: ELECTION_NOT_NEEDED,
 * PREFERRED_LEADER_NOT_AVAILABLE, ELIGIBLE_LEADERS_NOT_AVAILABLE.
 * @param partitions empty means all; the response then lists only those whose leader changed.
 * @param electionsMax limits the elections when `partitions` is empty.
 * @throws {ClusterError} INVALID_REQUEST for too many partitions.
 */
export function electLeaders(
  image: MetadataImage,
  partitions: readonly PartitionId[],
  kind: ElectionKind,
  electionsMax: number = Number.POSITIVE_INFINITY,
): Decision<readonly ElectedLeader[]> {
  if (partitions.length === 0) return electAll(image, kind, electionsMax);
  return decideEach(
    image,
    partitions.map((id) => ({ id })),
    (found) => {
      checkElection(found, kind);
      return { election: kind };
    },
    // `checkElection` ensured that a leader is available.
    ({ leader }, { id }) => ({ id, leader: leader! }),
  );
}

function checkElection({ name, state, rules }: FoundPartition, kind: ElectionKind): void {
  const { replicas, inSyncReplicas, leader } = state;
  const preferred = replicas[0]!;
  if (leader !== undefined && (kind === "unclean" || leader === preferred)) {
    throw new ClusterError("ELECTION_NOT_NEEDED", `${name}: broker ${leader} is already the leader`);
  }
  if (kind === "preferred" && !(inSyncReplicas.includes(preferred) && rules.brokerState(preferred) === "up")) {
    throw new ClusterError(
      "PREFERRED_LEADER_NOT_AVAILABLE",
      `${name}: broker ${preferred} is not in the ISR, or is draining or demoted`,
    );
  }
  if (kind === "unclean" && replicas.every((node) => rules.brokerState(node) === "down")) {
    throw new ClusterError(
      "ELIGIBLE_LEADERS_NOT_AVAILABLE",
      `${name}: none of its brokers ${replicas.join(", ")} is up; start one, or give up all its records: \`varve partition move\` it to a live broker, and repeat the election`,
    );
  }
}

function electAll(
  image: MetadataImage,
  election: ElectionKind,
  electionsMax: number,
): Decision<readonly ElectedLeader[]> {
  const records: MetadataRecord[] = [];
  const response: ElectedLeader[] = [];
  for (const topic of image.topics.values()) {
    const rules = rulesFor(image, topic);
    const { topicId } = topic;
    for (const [partition, state] of topic.partitions) {
      if (response.length >= electionsMax) return { records, response };
      const needsElection = election === "preferred" ? state.leader !== state.replicas[0] : state.leader === undefined;
      const next = needsElection ? changedPartition(state, { election }, rules) : undefined;
      if (next?.leader === undefined || next.leader === state.leader) continue;
      records.push({ kind: "partition-change", topicId, partition, ...next });
      response.push({ kind: "ok", value: { id: { topicId, partition }, leader: next.leader } });
    }
  }
  return { records, response };
}
