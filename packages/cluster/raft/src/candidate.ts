// Leader election. A pre-vote precedes each election, so a node that rejoins after a network
// partition does not depose the leader. Sources: Raft 5.2, 5.4.1; Raft thesis 4.2.3, 9.6.

import type { NodeId } from "@varve/model";
import { isAtLeastAsUpToDate } from "./entry.ts";
import { becomeLeader } from "./leader.ts";
import type { MessageOf } from "./message.ts";
import { voteResult } from "./quorum.ts";
import type { CandidateRole, RaftState } from "./state.ts";

/**
 * Starts a pre-vote on election timeout. A node that may not campaign forgets its leader, so it can
 * vote for another.
 */
export function tickElection(state: RaftState): void {
  state.electionElapsed += 1;
  if (state.electionElapsed < state.electionTimeout) return;
  if (mayCampaign(state)) preCampaign(state);
  else state.becomeFollower(state.term, undefined);
}

/**
 * Whether this node may start an election. Voters may, and so may a node whose removal is uncommitted: if it alone
 * has that entry, it may be the only one that can win. Source: Raft thesis, 4.2.2.
 */
export function mayCampaign({ id, log, isVoter, lostEnd, inquiry }: RaftState): boolean {
  // This node may have acknowledged entries that it no longer has.
  if (lostEnd !== undefined || inquiry !== undefined) return false;
  if (isVoter) return true;
  return (
    log.configurationIndex > log.commitIndex && log.configurationAt(log.configurationIndex - 1).voters.includes(id)
  );
}

/**
 * Drops the lease of a leader that seems to have exited. A false suspicion is harmless: nodes that
 * still hear from the leader grant no pre-votes.
 */
export function forgetLeader(state: RaftState, leader: NodeId): void {
  if (state.role.kind === "follower" && state.role.leader === leader)
    state.role = { kind: "follower", leader: undefined };
}

/** Starts a pre-vote. The term is unchanged, so a node that cannot win disrupts no other. */
export function preCampaign(state: RaftState): void {
  const role = become(state, "pre-candidate", realVotesOf(state));
  requestVotes(state, (to, lastIndex, lastTerm) =>
    state.send(to, { kind: "pre-vote-request", lastIndex, lastTerm }, state.term + 1),
  );
  tallyVotes(state, role);
}

/**
 * Starts an election in the next term.
 * @param isTransfer whether the leader requested it with TimeoutNow.
 */
export function campaign(state: RaftState, isTransfer: boolean): void {
  state.enterTerm(state.term + 1);
  state.vote = state.id;
  const role = become(state, "candidate");
  requestVotes(state, (to, lastIndex, lastTerm) =>
    state.send(to, { kind: "vote-request", lastIndex, lastTerm, isTransfer }),
  );
  tallyVotes(state, role);
}

/**
 * Whether the leader was heard within the minimum election timeout. Vote requests are ignored
 * meanwhile. Source: Raft thesis, 4.2.3.
 */
export function hasLease(state: RaftState): boolean {
  return state.leader !== undefined && state.electionElapsed < state.options.electionTicks;
}

/** Handles RequestVote. Learners vote too: they may be voters in a configuration they have not received yet. */
export function onVoteRequest(state: RaftState, message: MessageOf<"vote-request">): void {
  const canVote = state.vote === message.from || (state.vote === undefined && state.leader === undefined);
  const granted = canVote && isUpToDate(state, message);
  if (granted) {
    state.vote = message.from;
    state.resetElectionTimer();
  }
  state.send(message.from, { kind: "vote-response", granted });
}

/** Responds to a pre-vote request, without changing any state. */
export function onPreVoteRequest(state: RaftState, message: MessageOf<"pre-vote-request">): void {
  const granted = message.term > state.term && isUpToDate(state, message);
  // A grant echoes the requested term. A rejection carries ours, to update a stale candidate.
  state.send(message.from, { kind: "pre-vote-response", granted }, granted ? message.term : state.term);
}

export function onPreVoteResponse(state: RaftState, { from, term, granted }: MessageOf<"pre-vote-response">): void {
  const { role } = state;
  if (role.kind !== "pre-candidate") return;
  // A stale grant from an earlier term.
  if (granted && term !== state.term + 1) return;
  recordVote(state, role, from, granted);
}

/**
 * Counts a vote, even after the election has timed out. Otherwise a voter that takes longer than the timeout to
 * store its vote could never be part of a majority.
 */
export function onVoteResponse(state: RaftState, { from, granted }: MessageOf<"vote-response">): void {
  if (state.role.kind === "candidate") return recordVote(state, state.role, from, granted);
  const votes = realVotesOf(state);
  if (votes === undefined || votes.has(from)) return;
  if (voteResult(state.log.configuration.voters, votes.set(from, granted)) === "won") becomeLeader(state);
}

/** Leadership transfer: campaigns at once, without a pre-vote. Source: Raft thesis, 3.10. */
export function onTimeoutNow(state: RaftState, { from }: MessageOf<"timeout-now">): void {
  if (state.leader === from && state.role.kind === "follower" && mayCampaign(state)) campaign(state, true);
}

/** The votes of this node's undecided election in the current term, as opposed to pre-votes. */
function realVotesOf({ role }: RaftState): CandidateRole["timedOutVotes"] {
  return role.kind === "candidate" ? role.votes : role.kind === "pre-candidate" ? role.timedOutVotes : undefined;
}

function become(state: RaftState, kind: CandidateRole["kind"], timedOutVotes?: Map<NodeId, boolean>): CandidateRole {
  const role: CandidateRole = { kind, votes: new Map([[state.id, true]]), timedOutVotes };
  state.role = role;
  state.resetElectionTimer();
  return role;
}

function requestVotes(state: RaftState, send: (to: NodeId, lastIndex: number, lastTerm: number) => void): void {
  const { lastIndex, lastTerm, configuration } = state.log;
  for (const voter of configuration.voters) if (voter !== state.id) send(voter, lastIndex, lastTerm);
}

/** Records a node's vote or pre-vote. Only its first response counts. */
function recordVote(state: RaftState, role: CandidateRole, from: NodeId, granted: boolean): void {
  if (role.votes.has(from)) return;
  role.votes.set(from, granted);
  tallyVotes(state, role);
}

function tallyVotes(state: RaftState, role: CandidateRole): void {
  const outcome = voteResult(state.log.configuration.voters, role.votes);
  if (outcome === "lost") return state.becomeFollower(state.term, undefined);
  if (outcome === "open") return;
  if (role.kind === "pre-candidate") campaign(state, false);
  else becomeLeader(state);
}

/**
 * Whether a candidate's log is up to date enough for a vote. This is the election restriction (Raft 5.4.1),
 * extended to entries this node acknowledged and then lost.
 */
export function isUpToDate(
  { log, lostEnd }: RaftState,
  candidate: { readonly lastIndex: number; readonly lastTerm: number },
): boolean {
  const end = lostEnd ?? { index: log.lastIndex, term: log.lastTerm };
  return isAtLeastAsUpToDate({ index: candidate.lastIndex, term: candidate.lastTerm }, end);
}
