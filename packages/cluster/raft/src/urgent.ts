// Heartbeats and pre-votes bypass a pending write, so a slow disk does not trigger an election.

import type { Message, MessageBody } from "./message.ts";
import { leaderReadyIndex } from "./reads.ts";
import type { RaftState } from "./state.ts";

/**
 * The kinds of message that may bypass a pending write, because they depend only on the sender's term being
 * durable.
 */
const urgentKinds: ReadonlySet<MessageBody["kind"]> = new Set<MessageBody["kind"]>([
  // The leader's vote is durable, and committed entries are durable on a majority.
  "heartbeat",
  // Confirms the term, and says nothing about the log.
  "heartbeat-response",
  // Safe to repeat after a restart.
  "pre-vote-request",
  // Does not bind the real vote.
  "pre-vote-response",
]);

/**
 * For how many election timeouts messages may bypass a pending write. After that, peers treat the stuck disk as a
 * dead node.
 */
const writeTimeoutsMax = 2;
/**
 * For how many election timeouts a follower that has a leader lets messages bypass a pending write. The limit is
 * higher, since a leader that needs this follower for its majority would only step down, and no successor would
 * commit faster.
 */
const followerWriteTimeoutsMax = 9;

/**
 * Whether the pending write holds back the messages by which this node would win its election or commit its first
 * entry. Its timeouts then wait too, or a slow voter with the longest log would start over for ever.
 */
export function awaitsOwnWrite(state: RaftState, writingTicks: number): boolean {
  const { role, log, options } = state;
  if (role.kind !== "leader") return role.kind === "candidate";
  return log.commitIndex < leaderReadyIndex(state, role) && writingTicks >= writeTimeoutsMax * options.electionTicks;
}

/**
 * Removes and returns the messages that may bypass the pending write.
 * @param writingTicks age of that write.
 */
export function takeUrgent(state: RaftState, writingTicks: number): readonly Message[] {
  const isFollowing = state.role.kind === "follower" && state.leader !== undefined;
  if (writingTicks >= (isFollowing ? followerWriteTimeoutsMax : writeTimeoutsMax) * state.options.electionTicks)
    return [];
  const urgent = state.outbox.filter(({ kind }) => urgentKinds.has(kind));
  if (urgent.length > 0) state.outbox = state.outbox.filter(({ kind }) => !urgentKinds.has(kind));
  return urgent;
}
