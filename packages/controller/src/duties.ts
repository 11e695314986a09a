// Background tasks of the active controller: fencing dead brokers and preferred leader election.
// Both go through the decision loop.

import type { BrokerImage, MetadataImage } from "@varve/metadata";
import { InvariantError, type NodeId } from "@varve/model";
import type { Clock, Logger, Timer } from "@varve/runtime";
import { electLeaders } from "./decide/elect-leaders.ts";
import { fenceBroker } from "./decide/fence-broker.ts";
import type { DecisionLoop } from "./decision-loop.ts";
import { balancedLeadersMax } from "./limits.ts";
import { type SessionOptions, Sessions } from "./sessions.ts";

/**
 * A controller that seems isolated resigns at most once per interval; otherwise it fences the
 * brokers.
 */
export const offerIntervalMs = 300_000;
/** Source: Kafka's leader.imbalance.check.interval.seconds. */
export const balanceIntervalMs = 300_000;

export class Duties {
  readonly sessions: Sessions;
  private readonly loop: DecisionLoop;
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly resign: () => Promise<void>;
  /** The latest attempt to transfer leadership. */
  private offering: Promise<void> | undefined;
  private nextOfferMs = 0;
  /** Brokers with a fencing decision in flight. */
  private readonly fencing = new Set<NodeId>();
  private balancing: Timer | undefined;
  /** Aborted when this controller stops being active. */
  private life = new AbortController();

  /** @param resign attempts a leadership transfer, and resolves whether or not it succeeds. */
  constructor(loop: DecisionLoop, clock: Clock, logger: Logger, options: SessionOptions, resign: () => Promise<void>) {
    this.loop = loop;
    this.clock = clock;
    this.logger = logger;
    this.resign = resign;
    this.sessions = new Sessions(clock, options, (broker) => void this.fence(broker));
  }

  /**
   * Call on becoming active.
   * @param image includes all earlier commits.
   */
  begin(image: MetadataImage): void {
    this.end();
    this.life = new AbortController();
    this.sessions.begin(image.brokers);
    this.planBalance();
  }

  end(): void {
    this.life.abort();
    this.balancing?.cancel();
    this.sessions.end();
  }

  private async fence(broker: BrokerImage): Promise<void> {
    const { id, epoch } = broker;
    const { signal } = this.life;
    if (this.fencing.has(id)) return;
    this.fencing.add(id);
    try {
      // An isolated controller would keep healthy brokers fenced, so try to resign first.
      if (this.sessions.isCutOff) await this.offerLead();
      let reason: string | undefined;
      const partitions = await this.loop.submit((image) => {
        // A heartbeat may have arrived while this was queued.
        reason = this.sessions.whyGone(broker);
        return reason === undefined ? { records: [], response: undefined } : fenceBroker(image, id, epoch);
      }, signal);
      if (partitions !== undefined) this.logger.warn("a broker is fenced", { broker: id, reason, partitions });
    } catch (error) {
      // The next session check retries.
      if (error instanceof InvariantError) throw error;
    } finally {
      this.fencing.delete(id);
    }
  }

  private async offerLead(): Promise<void> {
    const nowMs = this.clock.monotonicMs();
    if (nowMs >= this.nextOfferMs) {
      this.nextOfferMs = nowMs + offerIntervalMs;
      this.logger.warn("most brokers cannot be reached from here; another controller is to lead, if there is one");
      this.offering = this.resign();
    }
    await this.offering;
  }

  private planBalance(): void {
    this.balancing = this.clock.setTimer(balanceIntervalMs, () => {
      void this.balance();
      this.planBalance();
    });
  }

  private async balance(): Promise<void> {
    try {
      let total = 0;
      for (let moved = balancedLeadersMax; moved === balancedLeadersMax; total += moved) {
        moved = (await this.loop.submit((image) => electLeaders(image, [], "preferred", balancedLeadersMax), this.life.signal)).length;
      }
      if (total > 0) this.logger.info("leaderships went back to their preferred replicas", { partitions: total });
    } catch (error) {
      // The next interval retries.
      if (error instanceof InvariantError) throw error;
    }
  }
}
