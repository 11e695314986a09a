// Linearizable reads by ReadIndex: the leader records its commit index, then confirms its
// leadership with a round of heartbeats. Uses no clock. See the Raft paper, §8, and thesis, §6.4.

import type { NodeId } from "@varve/model";
import type { MessageOf } from "./message.ts";
import { quorumIndex } from "./quorum.ts";
import type { LeaderRole, PendingRead, RaftState } from "./state.ts";

/**
 * The commit index at which a new leader knows all earlier commits: its term's first entry (Raft
 * 5.4.2). A sole voter need not wait for that entry.
 */
export function leaderReadyIndex({ isOnlyVoter }: RaftState, { firstIndex }: LeaderRole): number {
  return isOnlyVoter ? firstIndex - 1 : firstIndex;
}

/**
 * Starts a ReadIndex read on the leader.
 * @param context identifies the read; a retry must use a new one.
 */
export function read(state: RaftState, role: LeaderRole, context: number, from: NodeId): void {
  // A new leader's commit index may be stale until it commits an entry of its own term.
  if (state.log.commitIndex < leaderReadyIndex(state, role)) {
    role.earlyReads.push({ context, from });
    return;
  }
  role.round += 1;
  role.reads.push({ context, from, index: state.log.commitIndex, round: role.round });
  sendHeartbeats(state, role);
  completeReads(state, role);
}

/** Starts the reads that waited for the term's first commit. */
export function startEarlyReads(state: RaftState, role: LeaderRole): void {
  if (role.earlyReads.length === 0 || state.log.commitIndex < leaderReadyIndex(state, role)) return;
  const early = role.earlyReads;
  role.earlyReads = [];
  for (const { context, from } of early) read(state, role, context, from);
}

/** Sends a heartbeat to each follower. It carries the commit index, capped at the follower's match index. */
export function sendHeartbeats(state: RaftState, role: LeaderRole): void {
  role.heartbeatElapsed = 0;
  const { commitIndex } = state.log;
  for (const [to, { matchIndex }] of role.progress) {
    state.send(to, { kind: "heartbeat", commitIndex: Math.min(commitIndex, matchIndex), round: role.round });
  }
}

export function recordHeartbeatAck(
  state: RaftState,
  role: LeaderRole,
  { from, round }: MessageOf<"heartbeat-response">,
): void {
  // Accepting a future round would complete unconfirmed reads.
  if (round > role.round) return;
  role.ackedRounds.set(from, Math.max(round, role.ackedRounds.get(from) ?? 0));
  completeReads(state, role);
}

/** Completes the reads whose heartbeat round a majority has acknowledged. */
export function completeReads(state: RaftState, role: LeaderRole): void {
  if (role.reads.length === 0) return;
  const confirmed = quorumIndex(state.log.configuration.voters, (voter) =>
    voter === state.id ? role.round : (role.ackedRounds.get(voter) ?? 0),
  );
  const open: PendingRead[] = [];
  for (const pending of role.reads) {
    const { context, from, index, round } = pending;
    if (round > confirmed) open.push(pending);
    else if (from === state.id) state.readStates.push({ context, index });
    else state.send(from, { kind: "read-response", context, index });
  }
  role.reads = open;
}
