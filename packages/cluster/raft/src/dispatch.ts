// Applies the term rules to a valid message, then passes it to its handler.

import {
  hasLease,
  onPreVoteRequest,
  onPreVoteResponse,
  onTimeoutNow,
  onVoteRequest,
  onVoteResponse,
} from "./candidate.ts";
import { followLeader, onAppend, onHeartbeat, onReadResponse, onSnapshot } from "./follower.ts";
import { onHeartbeatResponse, stepDownIfRemoved } from "./leader.ts";
import type { Message } from "./message.ts";
import { read } from "./reads.ts";
import { onAppendAccepted, onAppendRejected } from "./replication.ts";
import type { LeaderRole, RaftState } from "./state.ts";

export function stepMember(state: RaftState, message: Message): void {
  if (message.term > state.term && !newerTerm(state, message)) return;
  if (message.term < state.term && !olderTerm(state, message)) return;
  dispatch(state, message);
}

/**
 * Reacts to a message from a later term, usually by becoming a follower.
 * @returns whether the message goes on to its handler.
 */
function newerTerm(state: RaftState, message: Message): boolean {
  const { kind, term, from } = message;
  const isTransfer = kind === "vote-request" && message.isTransfer;
  if ((kind === "vote-request" || kind === "pre-vote-request") && !isTransfer && hasLease(state)) return false;
  if (kind === "pre-vote-request" || (kind === "pre-vote-response" && message.granted)) return true;
  const isLeader = kind === "append" || kind === "heartbeat" || kind === "snapshot";
  state.becomeFollower(term, isLeader ? from : undefined);
  return true;
}

/**
 * Reacts to a message from an earlier term.
 * @returns whether the message goes on to its handler.
 */
function olderTerm(state: RaftState, { kind, from }: Message): boolean {
  switch (kind) {
    case "append":
    case "heartbeat":
    case "snapshot":
      // Make the stale leader step down. This node cannot lower its term, so it could not rejoin otherwise.
      state.send(from, { kind: "term-is-over" });
      return false;
    case "pre-vote-request":
      return true;
    default:
      return false;
  }
}

function dispatch(state: RaftState, message: Message): void {
  switch (message.kind) {
    case "pre-vote-request":
      return onPreVoteRequest(state, message);
    case "vote-request":
      return onVoteRequest(state, message);
    case "pre-vote-response":
      return onPreVoteResponse(state, message);
    case "vote-response":
      return onVoteResponse(state, message);
    case "append":
      followLeader(state, message);
      return onAppend(state, message);
    case "heartbeat":
      followLeader(state, message);
      return onHeartbeat(state, message);
    case "snapshot":
      followLeader(state, message);
      return onSnapshot(state, message);
    case "timeout-now":
      return onTimeoutNow(state, message);
    case "read-response":
      return onReadResponse(state, message);
    case "term-is-over":
    case "state-request":
    case "state-response":
      return;
    case "append-accepted":
    case "append-rejected":
    case "heartbeat-response":
    case "read-request":
      if (state.role.kind === "leader") toLeader(state, state.role, message);
  }
}

function toLeader(state: RaftState, role: LeaderRole, message: Message): void {
  switch (message.kind) {
    case "append-accepted":
      onAppendAccepted(state, role, message);
      return stepDownIfRemoved(state, role);
    case "append-rejected":
      return onAppendRejected(state, role, message);
    case "heartbeat-response":
      return onHeartbeatResponse(state, role, message);
    case "read-request":
      if (role.progress.has(message.from)) read(state, role, message.context, message.from);
  }
}
