// The follower's handlers. Responses are sent only once the entries they acknowledge are durable,
// and committed entries are never truncated. Source: Raft 5.3, 7.

import { invariant } from "@varve/model";
import type { Envelope, MessageOf } from "./message.ts";
import type { RaftState } from "./state.ts";

/** Accepts the sender as this term's leader. Call before handling its append, heartbeat or snapshot. */
export function followLeader(state: RaftState, { from, term }: Envelope): void {
  invariant(state.role.kind !== "leader", `nodes ${state.id} and ${from} are both leaders in term ${term}`);
  if (state.role.kind === "follower" && state.role.leader === from) state.electionElapsed = 0;
  else state.becomeFollower(term, from);
}

export function onAppend(
  state: RaftState,
  { from, prevIndex, prevTerm, entries, commitIndex }: MessageOf<"append">,
): void {
  const result = state.log.match(prevIndex, prevTerm, entries);
  if (result.kind === "rejected") {
    const { hintIndex, hintTerm } = result;
    state.send(from, { kind: "append-rejected", prevIndex, hintIndex, hintTerm });
    return;
  }
  state.clearLostEndIfCaughtUp();
  // Local entries past this message may still come from an earlier leader.
  state.log.commitTo(Math.min(commitIndex, result.matchIndex));
  state.send(from, { kind: "append-accepted", matchIndex: result.matchIndex });
}

export function onHeartbeat(state: RaftState, { from, commitIndex, round }: MessageOf<"heartbeat">): void {
  // The leader has already capped `commitIndex` at this follower's match index.
  state.log.commitTo(Math.min(commitIndex, state.log.lastIndex));
  state.send(from, { kind: "heartbeat-response", round });
}

/** InstallSnapshot (Raft 7). A stale snapshot is acknowledged with the current commit index. */
export function onSnapshot(state: RaftState, { from, snapshot }: MessageOf<"snapshot">): void {
  const { log } = state;
  if (snapshot.index > log.commitIndex) {
    // If the log already holds the snapshot's last entry, keep the entries after it.
    if (log.termAt(snapshot.index) === snapshot.term) log.commitTo(snapshot.index);
    else log.restore(snapshot);
    state.clearLostEndIfCaughtUp();
  }
  state.send(from, { kind: "append-accepted", matchIndex: log.commitIndex });
}

/** Receives the read index for a local read. */
export function onReadResponse(state: RaftState, { context, index }: MessageOf<"read-response">): void {
  state.readStates.push({ context, index });
}
