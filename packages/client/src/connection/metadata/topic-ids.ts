// Decides which topic a name stands for when brokers disagree, as they do after a topic is deleted or
// recreated. The response with the higher metadata index wins. A response from another controller quorum
// always wins: indexes of two quorums cannot be compared, and the quorum changes only if the cluster is rebuilt.

import type { MetadataVersion } from "@varve/api";
import type { TopicId } from "@varve/model";
import { setRecent } from "./recent-entries.ts";

/** What a metadata response says about a topic name: the topic's id, or "missing" if there is no such topic. */
export type Claim = TopicId | "missing";

/**
 * The monotonic times and metadata version of one metadata response, by which the client judges whether it
 * is stale.
 */
export interface Origin {
  readonly version: MetadataVersion;
  /** The monotonic time at which the response arrived. */
  readonly atMs: number;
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

  /** Whether to believe what a response says about a topic name. If so, later responses are compared with it. */
  accepts(name: string, claim: Claim, origin: Origin): boolean {
    const newest = this.#newest.get(name);
    if (newest !== undefined && !supersedes(origin, newest)) return claim === newest.claim;
    setRecent(this.#newest, name, { claim, version: origin.version, atMs: origin.atMs });
    return true;
  }

  /**
   * Records that this client has deleted the topic, or found it deleted. In the second case the response has no
   * name.
   */
  deleted(name: string | undefined, topicId: TopicId, origin: Origin): void {
    const knownName = name ?? this.#nameOf(topicId);
    if (knownName !== undefined) this.accepts(knownName, "missing", origin);
  }

  #nameOf(topicId: TopicId): string | undefined {
    for (const [name, { claim }] of this.#newest) if (claim === topicId) return name;
    return undefined;
  }
}

function supersedes({ version, sentAtMs }: Origin, newest: Sighting): boolean {
  const { quorumId, index, brokerId } = version;
  if (quorumId !== newest.version.quorumId || index >= newest.version.index) return true;
  // A broker's own index falls only if the whole cluster was restored from older disks.
  return brokerId === newest.version.brokerId && sentAtMs > newest.atMs;
}
