// Majority arithmetic for commit indexes and elections.

import type { NodeId } from "@varve/model";

/** The smallest majority of this many voters, of which there must be at least one. */
export function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/**
 * The highest index that a majority of voters has reached; 0 without voters. O(v log v).
 * @param reached a voter's index, or 0 if unknown.
 */
export function quorumIndex(voters: readonly NodeId[], reached: (voter: NodeId) => number): number {
  if (voters.length === 0) return 0;
  const descending = voters.map(reached).sort((one, other) => other - one);
  return descending[majority(voters.length) - 1]!;
}

/**
 * Whether an election is won, lost or undecided.
 * @param votes responses so far. Those of non-voters are ignored.
 */
export function voteResult(voters: readonly NodeId[], votes: ReadonlyMap<NodeId, boolean>): "won" | "lost" | "open" {
  const needed = majority(voters.length);
  const granted = voters.filter((voter) => votes.get(voter) === true).length;
  const open = voters.filter((voter) => !votes.has(voter)).length;
  if (voters.length > 0 && granted >= needed) return "won";
  return granted + open < needed ? "lost" : "open";
}
