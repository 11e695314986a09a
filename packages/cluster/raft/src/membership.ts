// Preconditions for a membership change: one at a time, and only after the leader has committed an
// entry of its term. Otherwise leaders of two terms could change the same configuration into
// disjoint majorities. Source: Raft thesis 4.1 and its correction (raft-dev, 2015).
//
// Two more rules protect a member that loses its disk (inquiry.ts): the peers it queries may be at
// most one change behind. See docs/decisions/0011-raft.md.

import type { NodeId } from "@varve/model";
import { applyChange, type ConfigurationChange, changeProblem } from "./configuration.ts";
import { appendConfiguration } from "./leader.ts";
import { majority } from "./quorum.ts";
import type { LeaderRole, RaftState } from "./state.ts";

/**
 * Proposes a membership change.
 * @returns the reason for rejection, or undefined once the change is appended (not yet committed).
 */
export function proposeChange(state: RaftState, role: LeaderRole, change: ConfigurationChange): string | undefined {
  const { log } = state;
  if (log.commitIndex < role.firstIndex) return "the leader has not committed an entry in its term yet";
  if (log.configurationIndex > log.commitIndex) return "another change is not committed yet";
  if (role.transfer !== undefined) return "a leadership transfer is in progress";
  const problem = changeProblem(log.configuration, change) ?? recoverabilityProblem(state, role, change);
  if (problem !== undefined) return problem;
  // A lagging voter could block commits until it catches up.
  const { matchIndex = 0, isActive = false } = role.progress.get(change.node) ?? {};
  if (change.kind === "promote" && matchIndex < log.commitIndex) {
    return `learner ${change.node} has not caught up: match index ${matchIndex}, commit index ${log.commitIndex}`;
  }
  if (change.kind === "promote" && !isActive) return `learner ${change.node} has not responded recently`;
  appendConfiguration(state, role, applyChange(log.configuration, change));
  return undefined;
}

/**
 * Why the change could leave a member unable to recover from disk loss, if so. Adding needs all
 * voters to have the current configuration. Removing only takes votes away, often of a node that is
 * down, so a majority suffices.
 */
function recoverabilityProblem(
  { id, log }: RaftState,
  { progress }: LeaderRole,
  change: ConfigurationChange,
): string | undefined {
  const { voters } = log.configuration;
  const isRemoval = change.kind === "remove";
  const staying = isRemoval ? voters.filter((voter) => voter !== change.node) : voters;
  if (staying.length === 1 && voters.length > 1)
    return `node ${staying[0]} would be the only voter left, with no peer to recover from after a disk loss`;
  const hasConfiguration = (voter: NodeId) => {
    const { matchIndex, isActive } = progress.get(voter)!;
    // A removal must leave a live majority, or the quorum could never change again.
    return matchIndex >= log.configurationIndex && (isActive || !isRemoval);
  };
  const behind = staying.filter((voter) => voter !== id && !hasConfiguration(voter));
  const needed = isRemoval ? majority(staying.length) : staying.length;
  if (staying.length - behind.length >= needed) return undefined;
  return `voter ${behind[0]} lacks the current membership: it is lagging or down`;
}
