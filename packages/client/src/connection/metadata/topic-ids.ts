// Decides which topic a name stands for when brokers disagree, as they do after a topic is deleted or
// recreated. The response with the higher metadata index wins. Responses that cannot be ordered
// that way go to a vote.

import type { MetadataVersion } from "@varve/api";
import type { TopicId } from "@varve/model";
import { setRecent } from "./recent-entries.ts";
import { type Claim, type Judgement, TopicIdVote, type Voter } from "./topic-id-vote.ts";

/**
 * The broker, monotonic times and metadata version of one metadata response, by which the client judges whether it
 * is stale.
 */
export interface Origin extends Voter {
  readonly version: MetadataVersion | undefined;
  /** The monotonic time at which the metadata request was sent. */
  readonly sentAtMs: number;
}

/**
 * What the newest metadata response said about a topic name, with its metadata version. Later responses are
 * compared with it to detect stale ones.
 */
interface Sighting {
  readonly claim: Claim;
  readonly version: MetadataVersion;
  /** The monotonic time at which the metadata response arrived. */
  readonly atMs: number;
}

export class TopicIds {
  readonly #newest = new Map<string, Sighting>();
  readonly #vote = new TopicIdVote();

  /**
   * Decides how far to trust the topic id in a metadata response, and remembers it if it is current.
   * @param cachedId the id that the client uses for this name.
   */
  judge(name: string, cachedId: TopicId | undefined, claim: Claim, origin: Origin): Judgement {
    const judgement = this.#judgeByVersion(name, claim, origin) ?? this.#vote.judge(name, cachedId, claim, origin);
    if (judgement === "current") this.#accept(name, claim, origin);
    return judgement;
  }

  /** Whether a broker has reported a new id for this topic name, and no second broker has confirmed it yet. */
  isUnconfirmed(name: string): boolean {
    return this.#vote.isUnconfirmed(name);
  }

  /** Records that this client has created the topic. */
  created(name: string, topicId: TopicId, origin: Origin): void {
    this.#accept(name, topicId, origin);
  }

  /**
   * Records that this client has deleted the topic, or found it deleted. In the second case the response has no
   * name.
   */
  deleted(name: string | undefined, topicId: TopicId, origin: Origin): void {
    this.#vote.retire(topicId, origin);
    const knownName = name ?? this.#nameOf(topicId);
    if (knownName !== undefined) this.#accept(knownName, "missing", origin);
  }

  #nameOf(topicId: TopicId): string | undefined {
    for (const [name, { claim }] of this.#newest) if (claim === topicId) return name;
    return undefined;
  }

  #judgeByVersion(name: string, claim: Claim, origin: Origin): Judgement | undefined {
    const newest = this.#newest.get(name);
    if (newest === undefined || origin.version?.quorumId !== newest.version.quorumId) return undefined;
    return claim === newest.claim || supersedes(origin, newest) ? "current" : "stale";
  }

  #accept(name: string, claim: Claim, origin: Origin): void {
    const { version, atMs } = origin;
    const newest = this.#newest.get(name);
    this.#vote.accept(name, claim, origin);
    if (version === undefined) {
      if (claim !== newest?.claim) this.#newest.delete(name);
    } else if (newest === undefined || supersedes(origin, newest))
      setRecent(this.#newest, name, { claim, version, atMs });
  }
}

function supersedes({ version, sentAtMs }: Origin, newest: Sighting): boolean {
  const { quorumId, index, brokerId } = version!;
  if (quorumId !== newest.version.quorumId || index >= newest.version.index) return true;
  // A broker's own index falls only if the whole cluster was restored from older disks.
  return brokerId === newest.version.brokerId && sentAtMs > newest.atMs;
}
