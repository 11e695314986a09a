// Tracks the follower in the client's rack to which a leader has redirected each partition (KIP-392).
// Only the leader's word counts on errors: after any problem with a follower, the leader is asked.

import type { NodeId } from "@varve/model";
import type { PartitionMetadata } from "../../connection/metadata/topic-metadata.ts";
import type { PartitionPosition } from "./position.ts";

/**
 * After a fetch from a follower replica has failed, how long the consumer reads that partition only from its
 * leader.
 */
export const leaderOnlyMs = 30_000;

/**
 * The replica from which a consumer reads a partition. The choice ends with the leader epoch in
 * which it was made.
 */
type Choice = { readonly under: PartitionMetadata | undefined } & (
  | { readonly kind: "follower"; readonly follower: NodeId }
  | { readonly kind: "leader"; readonly untilMs: number }
);

export class ReadReplicas {
  readonly #choices = new WeakMap<PartitionPosition, Choice>();

  /**
   * Returns the follower from which the consumer reads this partition, because its current leader has redirected
   * it there. Undefined if it reads from the leader.
   */
  followerOf(position: PartitionPosition): NodeId | undefined {
    const choice = this.#choiceOf(position);
    return choice?.kind === "follower" ? choice.follower : undefined;
  }

  /**
   * Whether the next fetch must ask the leader not to redirect the consumer to a follower, because a follower has
   * failed recently.
   */
  isLeaderOnly(position: PartitionPosition, nowMs: number): boolean {
    const choice = this.#choiceOf(position);
    return choice?.kind === "leader" && nowMs < choice.untilMs;
  }

  redirect(position: PartitionPosition, follower: NodeId): void {
    this.#choices.set(position, { under: position.sentTo, kind: "follower", follower });
  }

  /**
   * Makes the partition be read from its leader for a while.
   * @returns false if it was not read from a follower.
   */
  returnToLeader(position: PartitionPosition, nowMs: number): boolean {
    if (this.followerOf(position) === undefined) return false;
    this.#choices.set(position, { under: position.sentTo, kind: "leader", untilMs: nowMs + leaderOnlyMs });
    return true;
  }

  #choiceOf(position: PartitionPosition): Choice | undefined {
    const choice = this.#choices.get(position);
    return choice?.under === position.sentTo ? choice : undefined;
  }
}
