// Campaigns ahead of the election timeout, at startup or when the leader exits. Voters take turns
// to avoid split votes, and pre-vote makes a false alarm harmless. After a few rounds Raft's
// timeouts take over.

import type { NodeId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";

/**
 * The time that each voter gets to campaign before the next one starts, as a fraction of the election timeout. It
 * is enough for a healthy election.
 */
const turnFraction = 1 / 8;
/**
 * The delay before the first voter campaigns, as a fraction of the time that each voter gets. It lets the other
 * voters notice the leader's exit too.
 */
const initialDelayFraction = 0.1;
/**
 * The largest random delay of a campaign, as a fraction of the time that each voter gets. It keeps nodes with
 * different voter lists from always colliding.
 */
const jitterFraction = 0.1;
const roundsMax = 5;

export interface EarlyElectionOptions {
  readonly nodeId: NodeId;
  readonly electionTimeoutMs: number;
  /** Returns a random number in [0, 1). */
  readonly fraction: () => number;
  /**
   * Starts a pre-vote.
   * @returns false if a leader exists or an election is in progress.
   */
  readonly campaign: () => boolean;
}

export class EarlyElection {
  private readonly clock: Clock;
  private readonly options: EarlyElectionOptions;
  private timer: Timer | undefined;
  private roundMs = 0;
  private roundsLeft = 0;

  constructor(clock: Clock, options: EarlyElectionOptions) {
    this.clock = clock;
    this.options = options;
  }

  /**
   * Schedules this node's turn to campaign ahead of the election timeout.
   * @param candidates the voters that may be alive, including this node.
   */
  start(candidates: readonly NodeId[]): void {
    this.stop();
    const turnMs = this.options.electionTimeoutMs * turnFraction;
    const position = [...candidates].sort((one, other) => one - other).indexOf(this.options.nodeId);
    const delayMs = (position + initialDelayFraction + jitterFraction * this.options.fraction()) * turnMs;
    this.roundMs = turnMs * candidates.length;
    this.schedule(delayMs, roundsMax);
  }

  /**
   * Delays this node's campaign until every voter has had its time to campaign, because another up-to-date node is
   * campaigning.
   */
  postpone(): void {
    if (this.timer === undefined) return;
    this.timer.cancel();
    this.schedule(this.roundMs, this.roundsLeft);
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  private schedule(delayMs: number, roundsLeft: number): void {
    this.roundsLeft = roundsLeft;
    this.timer = this.clock.setTimer(delayMs, () => {
      this.timer = undefined;
      if (this.options.campaign() && roundsLeft > 1) this.schedule(this.roundMs, roundsLeft - 1);
    });
  }
}
