// Campaigns ahead of the election timeout, at startup or when the leader exits. Voters take turns
// to avoid split votes, and pre-vote makes a false alarm harmless. After a few rounds Raft's
// timeouts take over.

import type { NodeId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";

/** Turn length as a fraction of the election timeout; enough for a healthy election. */
const turnShare = 1 / 8;
/** Initial delay as a fraction of a turn, so that the other voters notice the exit too. */
const firstPauseShare = 0.1;
/** Jitter as a fraction of a turn, so that nodes with different voter lists do not always collide. */
const jitterShare = 0.1;
const roundsMax = 5;

export interface ElectionPlace {
  readonly nodeId: NodeId;
  readonly electionTimeoutMs: number;
  /** @returns a random number in [0, 1). */
  readonly fraction: () => number;
  /**
   * Starts a pre-vote.
   * @returns false if a leader exists or an election is in progress.
   */
  readonly campaign: () => boolean;
}

export class EarlyElection {
  private readonly clock: Clock;
  private readonly place: ElectionPlace;
  private timer: Timer | undefined;
  private roundMs = 0;
  private roundsLeft = 0;

  constructor(clock: Clock, place: ElectionPlace) {
    this.clock = clock;
    this.place = place;
  }

  /** @param candidates the voters that may be alive, including this node. */
  begin(candidates: readonly NodeId[]): void {
    this.end();
    const turnMs = this.place.electionTimeoutMs * turnShare;
    const position = [...candidates].sort((one, other) => one - other).indexOf(this.place.nodeId);
    const delayMs = (position + firstPauseShare + jitterShare * this.place.fraction()) * turnMs;
    this.roundMs = turnMs * candidates.length;
    this.plan(delayMs, roundsMax);
  }

  /** Waits a full round, because another up-to-date node is campaigning. */
  standBack(): void {
    if (this.timer === undefined) return;
    this.timer.cancel();
    this.plan(this.roundMs, this.roundsLeft);
  }

  end(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  private plan(delayMs: number, roundsLeft: number): void {
    this.roundsLeft = roundsLeft;
    this.timer = this.clock.setTimer(delayMs, () => {
      this.timer = undefined;
      if (this.place.campaign() && roundsLeft > 1) this.plan(this.roundMs, roundsLeft - 1);
    });
  }
}
