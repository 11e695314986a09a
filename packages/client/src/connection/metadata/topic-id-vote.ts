// Guesses which of two topic ids is newer when responses have no metadata version: those of brokers
// before 0.5.0, at feature level 1, or of another quorum. It relies on one broker's responses only
// getting newer, and on two brokers seldom being stale together.

import type { TopicId } from "@varve/model";
import { setRecent } from "./recent-entries.ts";

/**
 * How long the client ignores metadata responses that report a topic id which it believes deleted or replaced. The
 * limit lets it recover if it mistook the newer id for the older.
 */
export const retiredMsMax = 600_000;
/**
 * After this long, the client believes a single broker that keeps reporting another topic id, since no other
 * broker may be left.
 */
const loneContradictionMsMin = 15_000;
const witnessesMax = 8;

/** What a metadata response says about a topic name: the topic's id, or "missing" if there is no such topic. */
export type Claim = TopicId | "missing";

/**
 * The client's verdict on the topic id in a metadata response. "current" is believed, and "stale" is known to be
 * outdated. A response that contradicts the cache is "unconfirmed" at first, and "doubted" if it is repeated
 * without confirmation by another broker.
 */
export type Judgement = "current" | "stale" | "unconfirmed" | "doubted";

/**
 * The broker that sent a metadata response, and the monotonic time of its arrival. Used to decide between brokers
 * that disagree on a topic's id.
 */
export interface Voter {
  readonly address: string;
  readonly atMs: number;
  /**
   * The advertised addresses of all brokers. A response from an address outside this list may come from one of
   * them under another name, so it does not count as a second opinion.
   */
  readonly advertised: readonly string[];
}

interface Contradiction {
  readonly claim: Claim;
  /**
   * The monotonic time at which a broker first reported a topic id, or a missing topic, that contradicts the
   * client's cache.
   */
  readonly sinceMs: number;
  /**
   * The address of the first broker that contradicted the cached topic id, counting only advertised addresses. A
   * different broker must confirm its report.
   */
  claimant: string | undefined;
}

/**
 * The topic id that the client currently believes for a topic name, with the brokers that have confirmed or
 * contradicted it.
 */
interface Incumbent {
  readonly topicId: TopicId;
  /** The addresses of some brokers that have reported this id. */
  readonly witnesses: readonly string[];
  /**
   * The pending report that this topic has a different id or is missing, which the client does not believe yet.
   * Undefined if the last response agreed with the cache.
   */
  contradiction: Contradiction | undefined;
}

export class TopicIdVote {
  readonly #incumbents = new Map<string, Incumbent>();
  /** For each topic id that the client believes deleted or replaced, the broker that reported this and when. */
  readonly #retired = new Map<TopicId, Pick<Voter, "address" | "atMs">>();

  /**
   * Decides whether to believe the topic id in a response that has no metadata version, by comparing it with what
   * other brokers have reported.
   * @param cachedId the id that the client uses for this name. Without one, any id is believed unless it is known
   * to be deleted or replaced.
   */
  judge(name: string, cachedId: TopicId | undefined, claim: Claim, voter: Voter): Judgement {
    if (claim !== "missing" && this.#isRetired(claim, voter)) return "stale";
    const incumbent = this.#incumbents.get(name);
    if (cachedId === undefined || incumbent === undefined || claim === incumbent.topicId) return "current";
    const first = incumbent.contradiction;
    const claimant = voter.advertised.includes(voter.address) ? voter.address : undefined;
    if (claim !== first?.claim) {
      incumbent.contradiction = { claim, sinceMs: voter.atMs, claimant };
      return "unconfirmed";
    }
    if (confirms(voter, first, incumbent.witnesses)) return "current";
    first.claimant ??= claimant;
    return "doubted";
  }

  /**
   * Records what a response that was judged current says about a topic's id. A new id marks the previous one as
   * replaced.
   */
  accept(name: string, claim: Claim, voter: Voter): void {
    const before = this.#incumbents.get(name);
    if (claim === "missing") {
      if (before !== undefined) before.contradiction = undefined;
      return;
    }
    if (before !== undefined && before.topicId !== claim) this.retire(before.topicId, voter);
    this.#retired.delete(claim);
    const others = before?.topicId === claim ? before.witnesses.filter((address) => address !== voter.address) : [];
    const witnesses = [...others, voter.address].slice(-witnessesMax);
    setRecent(this.#incumbents, name, { topicId: claim, witnesses, contradiction: undefined });
  }

  retire(topicId: TopicId, { address, atMs }: Voter): void {
    setRecent(this.#retired, topicId, { address, atMs });
  }

  /** Whether a broker has reported a new id for this topic name, and no second broker has confirmed it yet. */
  isUnconfirmed(name: string): boolean {
    const claim = this.#incumbents.get(name)?.contradiction?.claim;
    return claim !== undefined && claim !== "missing";
  }

  /**
   * Whether a topic id in a response should be ignored, because it is known to be deleted or replaced. The id is
   * believed again after a while, or if it comes from the broker that reported its deletion: a mirror can recreate
   * a topic with its old id.
   */
  #isRetired(topicId: TopicId, { address, atMs }: Voter): boolean {
    const retirement = this.#retired.get(topicId);
    if (retirement === undefined) return false;
    if (retirement.address !== address && atMs - retirement.atMs < retiredMsMax) return true;
    this.#retired.delete(topicId);
    return false;
  }
}

/**
 * Whether this broker's response confirms an earlier report that a topic's id has changed. It does if it comes
 * from a second broker, or from one that used to report the cached id, since a broker's metadata only gets newer.
 * Any other broker may be stale, so its repetition counts only if it is the sole broker or has insisted for long.
 */
function confirms({ address, atMs, advertised }: Voter, first: Contradiction, witnesses: readonly string[]): boolean {
  const isAnother = first.claimant !== undefined && first.claimant !== address && advertised.includes(address);
  const isAlone = advertised.length === 1 || atMs - first.sinceMs >= loneContradictionMsMin;
  return witnesses.includes(address) || isAnother || isAlone;
}
