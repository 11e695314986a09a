// Compares this node's wall clock with those of the reference nodes, and keeps the server's clock on the
// majority's time. docs/decisions/0064-degraded-nodes.md has the reasons.

import type { PeerReading, PeerResponse } from "@varve/broker";
import type { NodeId } from "@varve/model";
import type { Clock, Logger, Timer } from "@varve/runtime";
import type { Voter } from "../config/voters.ts";
import { CheckedClock } from "./checked-clock.ts";
import { Doubts } from "./doubts.ts";
import { judge, majorityOf, type Readings, toleranceMs } from "./majority.ts";

const intervalMs = 5_000;
/**
 * The shorter interval between clock comparisons while a clock jump is unresolved, or the clock has yet to be
 * compared.
 */
const retryMs = 500;
/**
 * The longest round trip for reading a peer's clock. A reading is off by up to half of it, so a slower one is
 * dropped.
 */
export const roundTripMsMax = 2_000;
/** How long a node ignores a jump of its clock while it waits for peers that do not respond. */
const pendingMsMax = 10_000;
/** The smallest change of the clock correction, so that the noise of readings does not shake the time. */
const stepMsMin = 100;

export interface ClockPeers {
  readonly nodeId: NodeId;
  /** Returns the nodes whose clocks vote on the true time, which may include this one. */
  references(): readonly Voter[];
  /** Reads the clock of a node's machine. Unless `isFresh`, a recent reading from the peer table will do. */
  read(node: Voter, isFresh: boolean): Promise<PeerResponse<Pick<PeerReading, "clockOriginMs" | "tripMs">>>;
}

/** One round of reading the clocks of all nodes that vote on the time. */
interface Comparison extends Omit<Readings, "originsMs"> {
  readonly origins: Map<NodeId, number>;
  /** How many of the other voting nodes have not reported their clocks. */
  silentCount: number;
  longestTripMs: number;
}

export interface ClockStatus {
  readonly isConfirmed: boolean;
  /** For each node that votes on the time, how far its machine's clock is ahead of this machine's. */
  readonly offsetsMs: ReadonlyMap<NodeId, number>;
  readonly voteCount: number;
  /**
   * The sum of the clock jumps that the node has accepted without confirmation by a majority of nodes, and how
   * much longer deletions by age go by the time without those jumps, if that is earlier.
   */
  readonly leap: { readonly byMs: number; readonly leftMs: number } | undefined;
}

export class ClockWatch {
  readonly clock: CheckedClock;
  readonly #logger: Pick<Logger, "info" | "warn">;
  readonly #isAlone: boolean;
  readonly #doubts = new Doubts();
  #peers: ClockPeers | undefined;
  #timer: Timer | undefined;
  /** The clock comparison in progress. Responses to any other are ignored. */
  #running: Comparison | undefined;
  #latest: Comparison | undefined;
  /** Resolves each pending call of `compare`. */
  readonly #waiting: (() => void)[] = [];
  /** Whether a majority of the voting nodes agrees with the server's corrected clock. */
  #isConfirmed = false;
  /** Whether a majority of the voting nodes has ever responded. */
  #hasCompared = false;
  /**
   * Whether a majority of nodes has found the machine's clock wrong. False if the node corrects its clock only to
   * hide a jump that no majority has judged yet.
   */
  #isWrong = false;
  #leapAtMs = 0;

  /**
   * Starts watching the machine's clock for jumps.
   * @param isAlone whether the node is a cluster by itself. Any other deletes nothing by age before it has
   * compared clocks.
   */
  constructor(machine: Clock, logger: Pick<Logger, "info" | "warn">, isAlone: boolean) {
    this.#logger = logger;
    this.#isAlone = isAlone;
    this.clock = new CheckedClock(machine, {
      onLeap: () => this.#onLeap(),
      deletionLimitMs: () => this.#doubts.earliestMs(machine.monotonicMs()),
    });
    if (!isAlone) this.#doubts.notePeers(Number.NEGATIVE_INFINITY, machine.monotonicMs());
  }

  /** How far the machine's clock is ahead of the majority's. Undefined while it is within the tolerance, or unknown. */
  get errorMs(): number | undefined {
    this.clock.machineMs();
    return this.#isConfirmed && this.clock.correctionMs !== 0 ? -this.clock.correctionMs : undefined;
  }

  get status(): ClockStatus {
    const { clock } = this;
    clock.check();
    const nowMs = clock.monotonicMs();
    const { origins = [], hasVote, voteCount = 0 } = this.#latest ?? {};
    const offsetsMs = new Map([...origins].map(([nodeId, originMs]) => [nodeId, originMs - clock.machineOriginMs]));
    if (hasVote && this.#peers) offsetsMs.set(this.#peers.nodeId, 0);
    const leaps = this.#doubts.leaps(nowMs);
    const leap = leaps[0] && { byMs: clock.originMs - leaps[0].originMs, leftMs: leaps.at(-1)!.untilMs - nowMs };
    return { isConfirmed: this.#isConfirmed, offsetsMs, voteCount, leap };
  }

  /** Starts comparing this node's clock with its peers' at intervals. */
  start(peers: ClockPeers): void {
    this.#peers = peers;
    void this.#run();
  }

  /**
   * Resolves once a majority confirms the server's clock, or the current reference nodes have all responded or timed out.
   * @returns undefined if the clock is confirmed already, or has no peers.
   */
  compare(): Promise<void> | undefined {
    if (this.#peers === undefined || this.#isConfirmed) return undefined;
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      void this.#run();
    });
  }

  close(): void {
    this.#peers = undefined;
    this.#running = undefined;
    this.#timer?.cancel();
    this.#wake();
  }

  #onLeap(): void {
    const { clock } = this;
    this.#isConfirmed = false;
    this.#leapAtMs = clock.monotonicMs();
    // The other clocks may have leapt too, so earlier readings say nothing about this leap.
    this.#running = undefined;
    this.#latest = undefined;
    if (Math.abs(clock.correctionMs) <= toleranceMs) this.#correct(0);
    else if (this.#isAlone) this.#followLeap();
    this.#schedule(0);
  }

  #schedule(delayMs: number): void {
    this.#timer?.cancel();
    if (this.#peers !== undefined) this.#timer = this.clock.setTimer(delayMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    const { clock } = this;
    const peers = this.#peers!;
    clock.check();
    this.#timer?.cancel();
    const references = peers.references();
    const others = references.filter(({ nodeId }) => nodeId !== peers.nodeId);
    const comparison: Comparison = {
      origins: new Map(),
      hasVote: others.length < references.length,
      voteCount: references.length,
      silentCount: others.length,
      longestTripMs: 0,
    };
    this.#running = comparison;
    let isDecided = false;
    const read = async (node: Voter) => {
      const response = await peers.read(node, !this.#isConfirmed);
      clock.check();
      if (this.#running !== comparison || response.kind === "failed") return;
      const { clockOriginMs, tripMs } = response.value;
      if (tripMs > roundTripMsMax) return;
      comparison.silentCount -= 1;
      if (clockOriginMs === undefined) return;
      comparison.origins.set(node.nodeId, clockOriginMs);
      comparison.longestTripMs = Math.max(comparison.longestTripMs, tripMs);
      isDecided ||= this.#followMajority(comparison);
    };
    await Promise.all(others.map(read));
    if (this.#running !== comparison) return;
    this.#running = undefined;
    this.#latest = comparison;
    if (!isDecided) this.#decideWithoutMajority(comparison);
    this.#wake();
    this.#schedule(clock.hasPendingLeap || !this.#hasCompared ? retryMs : intervalMs);
  }

  /**
   * Corrects the server's clock to the majority's time.
   * @returns false if the clocks read so far have no majority.
   */
  #followMajority(comparison: Comparison): boolean {
    const { machineOriginMs, originMs, correctionMs } = this.clock;
    // A wrong clock must come well within the tolerance, so that one at its edge does not come and go.
    const verdict = judge(machineOriginMs, readingsOf(comparison), this.#isWrong ? toleranceMs / 2 : toleranceMs);
    if (verdict.kind === "no-majority") return false;
    if (verdict.kind === "agrees") this.#confirm(0);
    else {
      const stepMs = verdict.majorityOriginMs - originMs;
      this.#confirm(correctionMs + (Math.abs(stepMs) > stepMsMin + comparison.longestTripMs / 2 ? stepMs : 0));
    }
    return true;
  }

  #decideWithoutMajority(comparison: Comparison): void {
    const { clock } = this;
    const { silentCount, voteCount } = comparison;
    const readings = readingsOf(comparison);
    // The time from before a leap still has this node's vote. So one good peer of two is enough to reject the leap.
    const agreedMs = [0, clock.correctionMs].find(
      (byMs) => judge(clock.machineOriginMs + byMs, readings).kind === "agrees",
    );
    if (agreedMs !== undefined) {
      this.#confirm(agreedMs);
      return;
    }
    this.#isConfirmed = false;
    const nowMs = clock.monotonicMs();
    // A confirmed correction outlasts the silence of the peers. A pending leap does not.
    const isWaitOver = silentCount === 0 || (clock.hasPendingLeap && nowMs - this.#leapAtMs >= pendingMsMax);
    if (isWaitOver && clock.correctionMs !== 0) this.#followLeap();
    if (silentCount > 0 && voteCount - silentCount < majorityOf(voteCount)) return;
    this.#hasCompared = true;
    const earliestMs = Math.min(...readings.originsMs);
    this.#doubts.notePeers(earliestMs < clock.originMs - toleranceMs ? earliestMs : undefined, nowMs);
  }

  #confirm(correctionMs: number): void {
    this.#correct(correctionMs);
    this.#isConfirmed = true;
    this.#hasCompared = true;
    this.#doubts.clear();
    this.#wake();
  }

  #correct(byMs: number): void {
    this.clock.correct(byMs);
    if (this.#isWrong === (byMs !== 0)) return;
    this.#isWrong = byMs !== 0;
    if (byMs === 0) this.#logger.info("the machine's clock agrees with the cluster again");
    else
      this.#logger.warn("the machine's clock is wrong; using the majority's time", {
        aheadMs: -this.clock.correctionMs,
      });
  }

  /**
   * Accepts a clock jump that no majority of nodes has confirmed, and goes on with the machine's time. A laptop
   * that wakes looks just like a wrong clock.
   */
  #followLeap(): void {
    const { clock } = this;
    const byMs = -clock.correctionMs;
    this.#doubts.noteLeap(clock.originMs, clock.machineOriginMs, clock.monotonicMs());
    clock.correct(0);
    this.#isWrong = false;
    this.#logger.warn("the machine's clock has leapt, and no majority confirms it", { byMs });
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}

function readingsOf({ origins, hasVote, voteCount }: Comparison): Readings {
  return { originsMs: [...origins.values()], hasVote, voteCount };
}
