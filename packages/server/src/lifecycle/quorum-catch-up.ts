// Waits until a restarted controller has the metadata that the quorum has committed.

import type { PeerTable } from "@varve/broker";
import type { Controller, Quorum } from "@varve/controller";
import { type Clock, sleep } from "@varve/runtime";

const pollIntervalMs = 50;
const leaderTimeoutMs = 2_000;

export interface QuorumCatchUpOptions {
  readonly clock: Clock;
  readonly peerTable: PeerTable;
  readonly controller: Controller;
  readonly quorum: Pick<Quorum, "members">;
}

/** Resolves once a restarted controller has the metadata that the quorum has committed, or when `signal` aborts. */
export async function catchUpWithQuorum(
  { clock, peerTable, controller, quorum }: QuorumCatchUpOptions,
  signal: AbortSignal,
): Promise<void> {
  let targetIndex = Number.POSITIVE_INFINITY;
  while (!signal.aborted) {
    const { leadership } = controller;
    if (leadership.kind === "leader") return;
    const leader = quorum.members.find(({ nodeId }) => leadership.kind === "follower" && nodeId === leadership.leader);
    if (leader !== undefined && targetIndex === Number.POSITIVE_INFINITY) {
      const response = await peerTable.call(leader, leaderTimeoutMs, (peer, within) =>
        peer.controller.committedIndex(within),
      );
      if (response.kind === "ok") targetIndex = response.value;
    }
    if (controller.committed.index >= targetIndex) return;
    await sleep(clock, pollIntervalMs, signal).catch(() => {});
  }
}
