// Merges a broker's response into a topic's cached metadata. Responses may be stale, so each
// partition keeps the newest leader state seen.

import type { RecordLimits, TopicDescription, TopicOutcome } from "@varve/api";
import type { Failure, Growth, NodeId, TopicId } from "@varve/model";

export interface PartitionMetadata {
  /** The partition's leader. Undefined if it has none. */
  readonly leader: NodeId | undefined;
  readonly leaderEpoch: number;
}

export interface TopicMetadata {
  readonly kind: "known";
  readonly name: string;
  readonly topicId: TopicId;
  /** The metadata of each partition. The array stays the same object while no partition changes. */
  readonly partitions: readonly PartitionMetadata[];
  /** The growths that led to `partitions`, and that retention has not passed. Undefined if there are none. */
  readonly growths?: readonly Growth[] | undefined;
  /** As in `TopicDescription`. */
  readonly isMirrored?: boolean | undefined;
  /** The limits as of `fetchedAtMs`. Undefined if the broker runs 0.5.0. */
  readonly recordLimits?: RecordLimits | undefined;
  /** The monotonic time at which a broker last confirmed this topic's metadata. */
  readonly fetchedAtMs: number;
}

/** The cache entry of a topic that no broker knows, or that the client may not see. */
export interface MissingTopic {
  readonly kind: "missing";
  readonly failure: Failure;
  /** When the topic was first found missing (monotonic). */
  readonly sinceMs: number;
  readonly fetchedAtMs: number;
}

export interface MergeResult {
  readonly topic: TopicMetadata | MissingTopic;
  readonly hasChanged: boolean;
}

/**
 * Merges a broker's response into a topic's cached metadata.
 * @param response must already have been checked for a stale topic id.
 * @param missingResetMs after this long without a lookup, a topic that is still missing counts as newly missing.
 */
export function mergeTopic(
  known: TopicMetadata | MissingTopic | undefined,
  name: string,
  response: TopicOutcome<TopicDescription>,
  nowMs: number,
  missingResetMs: number,
): MergeResult {
  if (response.kind === "failed") {
    const isStillMissing = known?.kind === "missing" && nowMs - known.fetchedAtMs < missingResetMs;
    const sinceMs = isStillMissing ? known.sinceMs : nowMs;
    return {
      topic: { kind: "missing", failure: response.failure, sinceMs, fetchedAtMs: nowMs },
      hasChanged: !isStillMissing,
    };
  }
  const { topicId, partitions: described } = response.value;
  const same = known?.kind === "known" && known.topicId === topicId ? known : undefined;
  const before = same?.partitions ?? [];
  const { growths } = described.length < before.length ? same! : response.value;
  const partitions = newestOf(before, described);
  return {
    topic: {
      kind: "known",
      name,
      topicId,
      partitions,
      growths,
      isMirrored: response.value.isMirrored,
      recordLimits: response.recordLimits,
      fetchedAtMs: nowMs,
    },
    hasChanged: partitions !== before,
  };
}

/**
 * Merges described partitions with the known ones, keeping the newest leader of each. Returns `known` itself if
 * nothing is newer. A topic never loses partitions.
 */
function newestOf(
  known: readonly PartitionMetadata[],
  described: TopicDescription["partitions"],
): readonly PartitionMetadata[] {
  const isNew =
    described.length > known.length || described.some((reported, partition) => isNewer(reported, known[partition]!));
  if (!isNew) return known;
  const added = described.slice(known.length).map(({ leader, leaderEpoch }) => ({ leader, leaderEpoch }));
  const kept = known.map((before, partition) => {
    const reported = described[partition];
    return reported !== undefined && isNewer(reported, before)
      ? { leader: reported.leader, leaderEpoch: reported.leaderEpoch }
      : before;
  });
  return [...kept, ...added];
}

/**
 * Whether a reported leader state is newer than the known one. A partition can lose its leader within an epoch,
 * but gains one only in a new epoch.
 */
function isNewer(reported: PartitionMetadata, known: PartitionMetadata): boolean {
  if (reported.leaderEpoch !== known.leaderEpoch) return reported.leaderEpoch > known.leaderEpoch;
  return reported.leader === undefined && known.leader !== undefined;
}
