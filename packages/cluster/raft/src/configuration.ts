// Voters, learners and single-server membership changes, which keep the majorities of successive
// configurations overlapping. Source: Raft thesis, 4.1.

import { InvariantError, type NodeId } from "@varve/model";

/** The members of a Raft quorum. A node id is never reused, and appears in at most one list. */
export interface Configuration {
  readonly voters: readonly NodeId[];
  /** Non-voting members: they replicate the log but count toward no majority. */
  readonly learners: readonly NodeId[];
  /**
   * Addresses of members added after bootstrap. Kept in the log so that a node can reach its peers
   * before applying any entry.
   */
  readonly addresses?: ReadonlyMap<NodeId, string>;
}

export type ConfigurationChange =
  | { readonly kind: "add-learner"; readonly node: NodeId; readonly address?: string }
  /** A learner becomes a voter. */
  | { readonly kind: "promote"; readonly node: NodeId }
  | { readonly kind: "remove"; readonly node: NodeId };

/** Why a membership change is invalid for this configuration; undefined if it is valid. */
export function changeProblem(
  { voters, learners }: Configuration,
  { kind, node }: ConfigurationChange,
): string | undefined {
  switch (kind) {
    case "add-learner":
      return voters.includes(node) || learners.includes(node) ? `node ${node} is already a member` : undefined;
    case "promote":
      return learners.includes(node) ? undefined : `node ${node} is not a learner`;
    case "remove":
      if (voters.length === 1 && voters[0] === node) return `node ${node} is the only voter`;
      return voters.includes(node) || learners.includes(node) ? undefined : `node ${node} is not a member`;
  }
}

/**
 * Returns the configuration after a membership change.
 * @throws {InvariantError} if the change is invalid.
 */
export function applyChange(configuration: Configuration, change: ConfigurationChange): Configuration {
  const problem = changeProblem(configuration, change);
  if (problem !== undefined) throw new InvariantError(problem);
  const voters = configuration.voters.filter((voter) => voter !== change.node);
  const learners = configuration.learners.filter((learner) => learner !== change.node);
  const addresses = new Map(configuration.addresses);
  if (change.kind === "promote") voters.push(change.node);
  else addresses.delete(change.node);
  if (change.kind === "add-learner") {
    learners.push(change.node);
    if (change.address !== undefined) addresses.set(change.node, change.address);
  }
  return addresses.size === 0 ? { voters, learners } : { voters, learners, addresses };
}

export function membersOf({ voters, learners }: Configuration): readonly NodeId[] {
  return [...voters, ...learners];
}
