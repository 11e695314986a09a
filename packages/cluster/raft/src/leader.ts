// The leader role: starts its term, appends proposals, and steps down when it loses contact with a
// majority (CheckQuorum). Source: Raft 5.2, 5.3, 8; Raft thesis 6.2.

import type { Configuration } from "./configuration.ts";
import type { EntryContent } from "./entry.ts";
import type { MessageOf } from "./message.ts";
import { majority } from "./quorum.ts";
import { completeReads, recordHeartbeatAck, sendHeartbeats } from "./reads.ts";
import { commit, sendAppend, sendAppends, syncProgress } from "./replication.ts";
import type { LeaderRole, RaftState } from "./state.ts";
import { continueTransfer, tickTransfer } from "./transfer.ts";

export function becomeLeader(state: RaftState): void {
  const role: LeaderRole = {
    kind: "leader",
    progress: new Map(),
    firstIndex: state.log.lastIndex + 1,
    heartbeatElapsed: 0,
    round: 0,
    ackedRounds: new Map(),
    reads: [],
    earlyReads: [],
    transfer: undefined,
  };
  syncProgress(state, role);
  state.role = role;
  state.resetElectionTimer();
  // The log's first entry lists the members, so the log alone determines them.
  const { lastIndex, configuration } = state.log;
  appendAsLeader(state, role, [lastIndex === 0 ? { kind: "configuration", configuration } : { kind: "empty" }]);
}

/** Appends entries in the current term and starts replicating them. */
export function appendAsLeader(state: RaftState, role: LeaderRole, contents: readonly EntryContent[]): void {
  const { log, term } = state;
  for (const content of contents) log.append({ index: log.lastIndex + 1, term, content });
  syncProgress(state, role);
  sendAppends(state, role);
}

/** Appends a new configuration. It applies at once, so a smaller majority may now commit entries or confirm reads. */
export function appendConfiguration(state: RaftState, role: LeaderRole, configuration: Configuration): void {
  appendAsLeader(state, role, [{ kind: "configuration", configuration }]);
  maybeCommit(state, role);
  completeReads(state, role);
}

export function tickLeader(state: RaftState, role: LeaderRole): void {
  tickTransfer(state, role);
  for (const progress of role.progress.values()) progress.tickSnapshot(state.options.snapshotTicksMax);
  state.electionElapsed += 1;
  if (state.electionElapsed >= state.options.electionTicks) {
    state.electionElapsed = 0;
    if (!checkQuorum(state, role)) return state.becomeFollower(state.term, undefined);
  }
  role.heartbeatElapsed += 1;
  if (role.heartbeatElapsed >= state.options.heartbeatTicks) sendHeartbeats(state, role);
}

export function onHeartbeatResponse(
  state: RaftState,
  role: LeaderRole,
  message: MessageOf<"heartbeat-response">,
): void {
  const progress = role.progress.get(message.from);
  if (progress === undefined) return;
  progress.onHeartbeatResponse();
  recordHeartbeatAck(state, role, message);
  if (progress.matchIndex < state.log.lastIndex) sendAppend(state, role, message.from, "also empty");
  // An earlier TimeoutNow may have been lost.
  continueTransfer(state, role, message.from);
}

/** Rechecks the commit index after a local write or a configuration change. */
export function maybeCommit(state: RaftState, role: LeaderRole): void {
  if (commit(state, role)) sendAppends(state, role);
  stepDownIfRemoved(state, role);
}

/**
 * Steps down once this leader has committed its own removal. Until then it keeps leading. Source: Raft thesis,
 * 4.2.2.
 */
export function stepDownIfRemoved(state: RaftState, role: LeaderRole): void {
  if (state.role !== role || state.isVoter) return;
  if (state.log.configurationIndex <= state.log.commitIndex) state.becomeFollower(state.term, undefined);
}

/** Whether a majority responded since the last check. Resets the activity flags. */
function checkQuorum(state: RaftState, role: LeaderRole): boolean {
  const { voters } = state.log.configuration;
  const activeCount = voters.filter(
    (voter) => voter === state.id || role.progress.get(voter)?.isActive === true,
  ).length;
  for (const progress of role.progress.values()) progress.resetActivity();
  return activeCount >= majority(voters.length);
}
