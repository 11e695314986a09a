// Merges a broker's response into a topic's cached metadata. Responses may be stale, so each
// partition keeps the newest leader state seen.

import type { Outcome, TopicDescription } from "@varve/api";
import type { Failure, NodeId, TopicId } from "@varve/model";

/** After this long, one broker's repeated contradiction is believed, since no other broker may be left. */
const loneContradictionMsMin = 15_000;
const witnessesMax = 8;

/** Which broker sent a response, and when (monotonic). */
export interface Origin {
  readonly address: string;
  readonly atMs: number;
  /** The advertised addresses of all brokers. Any other address may be an alias of one of them. */
  readonly advertised: readonly string[];
}

interface Contradiction {
  readonly claim: TopicId | "missing";
  /** When the claim was first made (monotonic). */
  readonly sinceMs: number;
  /** The first advertised address that made the claim. */
  readonly claimant: string | undefined;
}

export interface PartitionMetadata {
  /** Undefined if the partition has no leader. */
  readonly leader: NodeId | undefined;
  readonly leaderEpoch: number;
}

export interface TopicMetadata {
  readonly kind: "known";
  readonly name: string;
  readonly topicId: TopicId;
  /** Keeps its identity while no partition changes. */
  readonly partitions: readonly PartitionMetadata[];
  /** When a broker last confirmed this (monotonic). */
  readonly fetchedAtMs: number;
  /** The last response had another topic id, or none. It may be stale, so a second must confirm it. */
  readonly contradiction: Contradiction | undefined;
  /** The addresses of some brokers that have reported this topic id. */
  readonly witnesses: readonly string[];
}

/** No broker knows the topic, or the client may not see it. */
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
  /** The broker has repeated a contradiction that another must confirm. */
  readonly isDoubted?: true;
}

/** @param missingResetMs a gap this long between lookups restarts `MissingTopic.sinceMs`. */
export function mergeTopic(
  known: TopicMetadata | MissingTopic | undefined,
  name: string,
  response: Outcome<TopicDescription>,
  origin: Origin,
  missingResetMs: number,
): MergeResult {
  const { address, atMs: nowMs } = origin;
  const claim = contradictionOf(known, response);
  if (known?.kind === "known" && claim !== undefined) {
    const first = known.contradiction;
    const claimant = origin.advertised.includes(address) ? address : undefined;
    if (claim !== first?.claim)
      return { topic: { ...known, contradiction: { claim, sinceMs: nowMs, claimant } }, hasChanged: false };
    if (!confirms(origin, first, known.witnesses)) {
      const contradiction = { ...first, claimant: first.claimant ?? claimant };
      return { topic: { ...known, contradiction }, hasChanged: false, isDoubted: true };
    }
  }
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
  const { partitions: before = [], witnesses = [] } = same ?? {};
  const partitions = newestOf(before, described);
  const topic: TopicMetadata = {
    kind: "known",
    name,
    topicId,
    partitions,
    fetchedAtMs: nowMs,
    contradiction: undefined,
    witnesses: witnesses.includes(address) ? witnesses : [...witnesses, address].slice(-witnessesMax),
  };
  return { topic, hasChanged: partitions !== before };
}

/** A witness's metadata only gets newer. Any other broker may be stale, so repeating itself proves nothing. */
function confirms({ address, atMs, advertised }: Origin, first: Contradiction, witnesses: readonly string[]): boolean {
  const isAnother = first.claimant !== undefined && first.claimant !== address && advertised.includes(address);
  const isAlone = advertised.length === 1 || atMs - first.sinceMs >= loneContradictionMsMin;
  return witnesses.includes(address) || isAnother || isAlone;
}

function contradictionOf(
  known: TopicMetadata | MissingTopic | undefined,
  response: Outcome<TopicDescription>,
): Contradiction["claim"] | undefined {
  if (known?.kind !== "known") return undefined;
  if (response.kind === "failed") return response.failure.code === "UNKNOWN_TOPIC_OR_PARTITION" ? "missing" : undefined;
  return response.value.topicId === known.topicId ? undefined : response.value.topicId;
}

/** @returns `known` itself if the response has nothing newer. A topic never loses partitions. */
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

/** A partition can lose its leader within an epoch, but gains one only in a new epoch. */
function isNewer(reported: PartitionMetadata, known: PartitionMetadata): boolean {
  if (reported.leaderEpoch !== known.leaderEpoch) return reported.leaderEpoch > known.leaderEpoch;
  return reported.leader === undefined && known.leader !== undefined;
}
