// Log replication on the leader: sends appends and snapshots, handles the responses and advances
// the commit index. Source: Raft 5.3, 5.4.2.

import type { NodeId } from "@varve/model";
import { membersOf } from "./configuration.ts";
import { entryBytes } from "./entry.ts";
import type { MessageOf } from "./message.ts";
import { Progress } from "./progress.ts";
import { quorumIndex } from "./quorum.ts";
import { startEarlyReads } from "./reads.ts";
import type { LeaderRole, RaftState } from "./state.ts";
import { continueTransfer } from "./transfer.ts";

/** Tracks new members, probing from the log end, and forgets removed ones. */
export function syncProgress(state: RaftState, role: LeaderRole): void {
  const members = membersOf(state.log.configuration).filter((member) => member !== state.id);
  for (const known of [...role.progress.keys()]) {
    if (members.includes(known)) continue;
    role.progress.delete(known);
    role.ackedRounds.delete(known);
  }
  for (const member of members) {
    if (!role.progress.has(member)) role.progress.set(member, new Progress(state.log.lastIndex + 1, state.options));
  }
}

/** Sends each follower its next entries and the commit index. */
export function sendAppends(state: RaftState, role: LeaderRole): void {
  for (const to of role.progress.keys()) sendAppend(state, role, to, "also empty");
}

/**
 * Sends a follower its next entries.
 * @param when "also empty" sends even without entries, to probe or carry the commit index.
 * @returns whether a message was sent.
 */
export function sendAppend(
  state: RaftState,
  role: LeaderRole,
  to: NodeId,
  when: "also empty" | "with entries",
): boolean {
  const progress = role.progress.get(to)!;
  if (progress.isPaused) return false;
  const { log, options } = state;
  const prevIndex = progress.nextIndex - 1;
  const prevTerm = log.termAt(prevIndex);
  if (prevTerm === undefined) return sendSnapshot(state, to, progress);
  const entries = log.slice(progress.nextIndex, log.lastIndex, options.messageBytesMax);
  if (entries.length === 0 && when === "with entries") return false;
  state.send(to, { kind: "append", prevIndex, prevTerm, entries, commitIndex: log.commitIndex });
  progress.sent(
    prevIndex + entries.length,
    entries.reduce((sum, entry) => sum + entryBytes(entry), 0),
  );
  return true;
}

/** Sends a follower the snapshot. Snapshots are large, so only recently active followers get one. */
function sendSnapshot(state: RaftState, to: NodeId, progress: Progress): boolean {
  if (!progress.isActive) return false;
  const { snapshot } = state.log;
  state.send(to, { kind: "snapshot", snapshot });
  progress.sentSnapshot(snapshot.index);
  return true;
}

export function onAppendAccepted(
  state: RaftState,
  role: LeaderRole,
  { from, matchIndex }: MessageOf<"append-accepted">,
): void {
  const progress = role.progress.get(from);
  // Ignore removed members and impossible indexes.
  if (progress === undefined || matchIndex > state.log.lastIndex) return;
  progress.isActive = true;
  const wasPaused = progress.isPaused;
  if (!progress.accepted(matchIndex, state.log.firstIndex) && !wasPaused) return;
  if (commit(state, role)) sendAppends(state, role);
  else if (wasPaused) sendAppend(state, role, from, "also empty");
  while (sendAppend(state, role, from, "with entries"));
  continueTransfer(state, role, from);
}

export function onAppendRejected(
  state: RaftState,
  role: LeaderRole,
  { from, prevIndex, hintIndex, hintTerm }: MessageOf<"append-rejected">,
): void {
  const progress = role.progress.get(from);
  if (progress === undefined) return;
  progress.isActive = true;
  // Backs up by a term at a time rather than an entry.
  const likely = state.log.findConflictByTerm(hintIndex, hintTerm).index;
  if (progress.rejected(prevIndex, likely + 1)) sendAppend(state, role, from, "also empty");
}

/**
 * Commits the highest entry of this term that is durable on a majority. Counting replicas is unsafe
 * for earlier terms (Raft 5.4.2, figure 8).
 * @returns whether the commit index advanced.
 */
export function commit(state: RaftState, role: LeaderRole): boolean {
  const { log } = state;
  // The leader counts only its durable entries, and only if it is a voter.
  const agreed = quorumIndex(log.configuration.voters, (voter) =>
    voter === state.id ? log.persistedIndex : (role.progress.get(voter)?.matchIndex ?? 0),
  );
  if (agreed <= log.commitIndex || log.termAt(agreed) !== state.term) return false;
  log.commitTo(agreed);
  startEarlyReads(state, role);
  return true;
}
