// Guesses which of two topic ids is newer when responses have no metadata version: those of brokers
// before 0.5.0, at feature level 1, or of another quorum. It relies on one broker's responses only
// getting newer, and on two brokers seldom being stale together.

import type { TopicId } from "@varve/model";
import { setRecent } from "./recent-entries.ts";

/**
 * How long the client remembers a topic id as replaced. This expires, so that the client recovers if it took the
 * newer id for the older.
 */
export const retiredMsMax = 600_000;
/**
 * After this long, the client believes a single broker that keeps reporting another topic id, since no other
 * broker may be left.
 */
const loneContradictionMsMin = 15_000;
const witnessesMax = 8;

/** What a response says about a topic name. */
export type Claim = TopicId | "missing";

/**
 * How far to trust a broker's response about a topic's id. One that contradicts the cache is "unconfirmed", and
 * "doubted" once its broker has repeated it.
 */
export type Judgement = "current" | "stale" | "unconfirmed" | "doubted";

/** Which broker sent a response, and when (monotonic). */
export interface Voter {
  readonly address: string;
  readonly atMs: number;
  /** The advertised addresses of all brokers. Any other address may be an alias of one of them. */
  readonly advertised: readonly string[];
}

interface Contradiction {
  readonly claim: Claim;
  /** When a broker first contradicted the cached topic id (monotonic). */
  readonly sinceMs: number;
  /** The first advertised address that contradicted the cached topic id. */
  claimant: string | undefined;
}

/** The last topic id that the client accepted for a name. */
interface Incumbent {
  readonly topicId: TopicId;
  /** The addresses of some brokers that have reported this id. */
  readonly witnesses: readonly string[];
  /** Set if the last response had another topic id, or none. */
  contradiction: Contradiction | undefined;
}

export class TopicIdVote {
  readonly #incumbents = new Map<string, Incumbent>();
  /** For each replaced or deleted id, the response that ended it. */
  readonly #retired = new Map<TopicId, Pick<Voter, "address" | "atMs">>();

  /**
   * Decides whether a response about a topic's id is current, if it has no metadata version.
   * @param cachedId the id that the client uses for this name. Without one, only a retired id is rejected.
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

  /** Whether the last response had another id, which no second broker has confirmed. */
  isUnconfirmed(name: string): boolean {
    const claim = this.#incumbents.get(name)?.contradiction?.claim;
    return claim !== undefined && claim !== "missing";
  }

  /**
   * Whether a topic id is known to be replaced or deleted. It can return, since a mirror's new copy keeps it, and
   * the broker that reported its end would know.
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
 * Whether this broker's response confirms an earlier contradiction of the cached topic id. A broker that has
 * reported the cached id only gets newer metadata. Any other may be stale, so repeating itself proves nothing.
 */
function confirms({ address, atMs, advertised }: Voter, first: Contradiction, witnesses: readonly string[]): boolean {
  const isAnother = first.claimant !== undefined && first.claimant !== address && advertised.includes(address);
  const isAlone = advertised.length === 1 || atMs - first.sinceMs >= loneContradictionMsMin;
  return witnesses.includes(address) || isAnother || isAlone;
}
