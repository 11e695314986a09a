// Leadership transfer: the leader rejects proposals, catches the target up and sends it TimeoutNow.
// It keeps its vote, and resumes after an election timeout. Source: Raft thesis, 3.10.

import type { NodeId } from "@varve/model";
import type { LeaderRole, RaftState } from "./state.ts";

/** The possible targets of a leadership transfer: the recently active voters, highest match index first. */
export function successorsOf({ log }: RaftState, { progress }: LeaderRole): readonly NodeId[] {
  // A quorum check clears `isActive`, so the previous interval counts too.
  const active = [...progress].filter(
    ([id, known]) => log.configuration.voters.includes(id) && (known.isActive || known.wasActive),
  );
  active.sort(
    ([, one], [, other]) => other.matchIndex - one.matchIndex || Number(other.isActive) - Number(one.isActive),
  );
  return active.map(([id]) => id);
}

/**
 * Starts a leadership transfer.
 * @returns the reason for rejection, or undefined once it has started.
 */
export function startTransfer(state: RaftState, role: LeaderRole, target: NodeId): string | undefined {
  if (target === state.id) return `node ${target} is already the leader`;
  if (!state.log.configuration.voters.includes(target)) return `node ${target} is not a voter`;
  role.transfer = { target, elapsedTicks: 0 };
  continueTransfer(state, role, target);
  return undefined;
}

/** Sends TimeoutNow if `from` is the target and has caught up. */
export function continueTransfer(state: RaftState, role: LeaderRole, from: NodeId): void {
  if (role.transfer?.target !== from) return;
  if (role.progress.get(from)?.matchIndex === state.log.lastIndex) state.send(from, { kind: "timeout-now" });
}

export function tickTransfer(state: RaftState, role: LeaderRole): void {
  const { transfer } = role;
  if (transfer === undefined) return;
  transfer.elapsedTicks += 1;
  const isOver =
    transfer.elapsedTicks >= state.options.electionTicks || !state.log.configuration.voters.includes(transfer.target);
  if (isOver) role.transfer = undefined;
}
